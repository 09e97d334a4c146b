import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { captures, type Query } from './monitoring-files';

export interface Series {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Labels that Prometheus adds to each series of a target in prometheus.yml. */
const TARGET_LABELS = { job: 'synod', cluster: 'local', instance: 'node' };
/** Pattern for a PromQL selector: a metric name with optional label matchers. It skips function names, which are followed by `(`. */
const SELECTOR = /\b(up|[a-z]\w*_\w+)\b(?!\s*\()(?:\{([^}]*)\})?/g;
const GROUPING = /\b(?:by|on) \(([^)]*)\)/g;
/** Arguments of `label_replace` after the series. They are strings, and no selectors. */
const RELABELLING = /(?:, "[^"]*"){4}/g;

/** Returns the text of `/metrics` from a node of a secure cluster. @param address client address of the node */
export async function scrape(address: string, certsDir: string): Promise<string> {
  const [ca, cert, key] = ['ca.pem', 'users/root.pem', 'users/root.key'].map((file) =>
    readFileSync(path.join(certsDir, file)),
  );
  const request = get(`https://${httpAddressOf(address)}/metrics`, { ca, cert, key, agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return text(response);
}

export function httpAddressOf(address: string): string {
  return address.replace(/\d+$/, (port) => String(Number(port) + 1_000));
}

/** Returns the series that Prometheus stores after it has scraped a text. */
export function seriesIn(scraped: string): Series[] {
  return [...`up 1\n${scraped}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name = '', labels = '', value]) => {
    const own = [...labels.matchAll(/(\w+)="([^"]*)"/g)].map(
      ([, label = '', content = '']) => [label, content] as const,
    );
    return { name, labels: { ...TARGET_LABELS, ...Object.fromEntries(own) }, value: Number(value) };
  });
}

/** Returns the metrics, labels and label values that a query uses but that appear in no series. */
export function unknownIn({ owner, expr, shown }: Query, all: readonly Series[]): string[] {
  const unknown: string[] = [];
  const selected: Series[] = [];
  for (const [selector, name, matchers = ''] of expr
    .replaceAll(GROUPING, '')
    .replaceAll(RELABELLING, '')
    .matchAll(SELECTOR)) {
    const conditions = [...matchers.matchAll(/(\w+)(=~|!~|!=|=)"([^"]*)"/g)];
    // Only an exact value must occur. Patterns also name errors, which a healthy cluster does not have.
    const matches = ({ labels }: Series): boolean =>
      conditions.every(([, label = '', operator, value]) =>
        operator === '=' ? labels[label] === value : label in labels,
      );
    const found = all.filter((series) => series.name === name && matches(series));
    if (found.length === 0) unknown.push(selector);
    selected.push(...found);
  }
  const grouped = captures(expr, GROUPING).flatMap((list) => list.split(/,\s*/));
  unknown.push(...[...grouped, ...shown].filter((label) => !selected.some(({ labels }) => label in labels)));
  // An aggregation drops every label that it does not name. A match with `group_left` keeps the labels of its left side.
  if (/\bby \(/.test(expr.split('group_left')[0]!)) unknown.push(...shown.filter((label) => !grouped.includes(label)));
  return unknown.map((name) => `${owner}: ${name}`);
}
