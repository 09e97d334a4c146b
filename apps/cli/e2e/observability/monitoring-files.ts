import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { WORKSPACE } from '@synod/harness';

export const MONITORING = path.join(WORKSPACE, 'deploy/monitoring');

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly action: string };
}

interface Dashboard {
  readonly panels: readonly { title: string; targets?: readonly { expr: string; legendFormat: string }[] }[];
  readonly templating: { readonly list: readonly { name: string; type: string; query: string }[] };
}

/** Query of a panel or an alert. */
export interface Query {
  /** Name of the panel or the alert. */
  readonly owner: string;
  /** PromQL, with Grafana's variables at their defaults. */
  readonly expr: string;
  /** Labels that the legend or the alert's text shows. */
  readonly shown: readonly string[];
}

export function readMonitoring(file: string): string {
  return readFileSync(path.join(MONITORING, file), 'utf8');
}

export function alertRules(): AlertRule[] {
  return (parse(readMonitoring('alerts.yml')) as { groups: { rules: AlertRule[] }[] }).groups.flatMap(
    ({ rules }) => rules,
  );
}

export function alertQueries(): Query[] {
  return alertRules().map(({ alert, expr, annotations: { summary, action } }) => ({
    owner: alert,
    expr,
    shown: captures(`${summary} ${action}`, /\$labels\.(\w+)/g),
  }));
}

export function panelQueries(): Query[] {
  return readdirSync(path.join(MONITORING, 'dashboards')).flatMap((file) => {
    const { panels } = JSON.parse(readMonitoring(`dashboards/${file}`)) as Dashboard;
    return panels.flatMap(({ title, targets = [] }) =>
      targets.map(({ expr, legendFormat }) => ({
        owner: `${file}: ${title}`,
        expr: expr.replaceAll('$__rate_interval', '1m').replaceAll('$cluster', '.*'),
        shown: captures(legendFormat, /\{\{(\w+)\}\}/g),
      })),
    );
  });
}

/** Returns the first group of each match. */
export function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, group = '']) => group);
}
