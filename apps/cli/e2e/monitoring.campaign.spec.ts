import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, freePorts, whereInstalled } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { MONITORING, panelQueries, readMonitoring } from './observability/monitoring-files';
import { httpAddressOf } from './observability/scraped-series';
import { countWords, getRefused, OBSERVED, transfer } from './observability/workload';
import { Place, type ReadyLine, type Up } from './test-cluster';

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

interface Rules {
  readonly groups: readonly { rules: readonly { name: string; health: string }[] }[];
}

/** Panel that stays empty while no request fails. */
const FAILURES = 'overview.json: Failed requests';

let place: Place;
let up: Up;
let cluster: ReadyLine;
let synod: Synod;
let prometheus: ChildProcess;
let address: string;

async function api<T>(request: string): Promise<T> {
  const response = await fetch(`http://${address}/api/v1/${request}`);
  if (!response.ok) throw new Error(`${request}: ${await response.text()}`);
  return ((await response.json()) as { data: T }).data;
}

async function query(expr: string): Promise<Sample[]> {
  return (await api<{ result: Sample[] }>(`query?query=${encodeURIComponent(expr)}`)).result;
}

/** Returns prometheus.yml adapted for this test: TLS settings uncommented, this cluster's addresses as targets, and short intervals. */
function configuration(): string {
  const targets = cluster.processes.map(({ address }) => httpAddressOf(address));
  return readMonitoring('prometheus.yml')
    .replaceAll(/# (scheme|tls_config| {2}\w+_file)/g, '$1')
    .replaceAll('/etc/prometheus/synod', cluster.certsDir ?? '')
    .replace('- alerts.yml', `- ${path.join(MONITORING, 'alerts.yml')}`)
    .replace(/targets:[^]*/, `targets: ${JSON.stringify(targets)}`)
    .replaceAll('15s', '3s');
}

whereInstalled('prometheus', 'a real Prometheus on a secure cluster', () => {
  beforeAll(async () => {
    place = await Place.find();
    up = place.up([...OBSERVED, '--no-restart']);
    cluster = await up.ready();
    const certsDir = cluster.certsDir ?? '';
    synod = await connect({ endpoints: cluster.consensus, certsDir });
    await place.synod(['certs', 'add', 'user', 'prometheus', '--certs-dir', certsDir]);
    writeFileSync(path.join(place.folder, 'prometheus.yml'), configuration());
    address = `127.0.0.1:${(await freePorts(1))[0]}`;
    prometheus = spawn(
      'prometheus',
      ['--config.file=prometheus.yml', '--storage.tsdb.path=tsdb', `--web.listen-address=${address}`],
      { cwd: place.folder, stdio: 'ignore' },
    );
    const reached = async () => (await query('up == 1').catch(() => [])).length === cluster.processes.length;
    await eventually('Prometheus to reach all nodes', reached);
  });

  afterAll(async () => {
    prometheus.kill('SIGKILL');
    await once(prometheus, 'close');
    await synod.close();
    up.kill('SIGTERM');
    await up.ended();
    await place.remove();
  });

  it('each query of each panel returns numbers, and the labels of its legend', async () => {
    await countWords(synod, place.folder);
    await getRefused(place.endpoint);
    let empty = panelQueries();
    const hasNumbers = async (): Promise<boolean> => {
      await Promise.all([transfer(synod), synod.coordination.put('a', 'b')]);
      for (const panel of empty) {
        const samples = (await query(panel.expr)).filter(({ value }) => value[1] !== 'NaN');
        for (const { metric } of samples) expect(Object.keys(metric)).toEqual(expect.arrayContaining(panel.shown));
        if (samples.length > 0 || panel.owner === FAILURES) empty = empty.filter((other) => other !== panel);
      }
      return empty.length === 0;
    };
    await eventually('numbers in all panels', hasNumbers).finally(() => expect(empty).toEqual([]));
  });

  it('the death of the only coordinator raises its alerts, and every rule can be evaluated', async () => {
    const raised = async () =>
      (await query('ALERTS{alertname=~"SynodNodeDown|SynodServiceUnavailable"}')).map(
        ({ metric }) => `${metric['alertname']} ${metric['service'] ?? metric['instance']}`,
      );
    await eventually('no alerts', async () => (await raised()).length === 0);
    const coordinator = cluster.processes.find(({ service }) => service === 'txn-coordinator')!;
    process.kill(coordinator.pid, 'SIGKILL');
    const wanted = [`SynodNodeDown ${httpAddressOf(coordinator.address)}`, 'SynodServiceUnavailable txn-coordinator'];
    await eventually('both alerts', async () => (await raised()).sort().join() === wanted.join());
    const { groups } = await api<Rules>('rules');
    expect(groups.flatMap(({ rules }) => rules).filter(({ health }) => health !== 'ok')).toEqual([]);
  });
});
