import { parse } from 'yaml';
import { finished, whereInstalled } from '@synod/harness';
import { DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { alertRules, captures, MONITORING, readMonitoring } from './observability/monitoring-files';

// observability.e2e.spec.ts compares the queries with the metrics of a real cluster.

it('prometheus.yml lists the HTTP port of each node of synod up', () => {
  const config = parse(readMonitoring('prometheus.yml')) as {
    scrape_configs: { static_configs: { targets: string[] }[] }[];
  };
  const { processes } = planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE));
  expect(config.scrape_configs[0]?.static_configs[0]?.targets).toEqual(
    processes.map(({ ports }) => `127.0.0.1:${ports.http}`),
  );
});

it('each alert has a test, a summary, and an action whose sections of the manual exist', () => {
  const rules = alertRules();
  expect(captures(readMonitoring('alerts.test.yml'), /alertname="(\w+)"/g)).toEqual(rules.map(({ alert }) => alert));
  for (const { annotations } of rules) {
    expect(annotations).toEqual({ summary: expect.any(String) as string, action: expect.any(String) as string });
    for (const [, heading, page] of annotations.action.matchAll(/"([^"]+)" in (docs\/[\w/-]+\.md)/g))
      expect(captures(readMonitoring(`../../${page}`), /^#+ (.+)$/gm)).toContain(heading);
  }
});

whereInstalled('promtool', 'the rules of Prometheus', () => {
  it.each(['check config prometheus.yml', 'test rules alerts.test.yml'])('promtool %s succeeds', async (command) => {
    const { code, output } = await finished('promtool', command.split(' '), { cwd: MONITORING });
    expect({ code, output }).toEqual({ code: 0, output: expect.stringContaining('SUCCESS') as string });
  });
});
