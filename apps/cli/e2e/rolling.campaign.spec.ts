import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePorts, WORKSPACE } from '@synod/harness';
import { listedPorts } from '@synod/launcher';
import { connect } from '@synod/sdk';
import { OperatedCluster, operating } from './elastic/operated-cluster';
import { rollingUpgrade } from './elastic/rolling-upgrade';
import { SteadyLoad } from './elastic/steady-load';

/** Folders of a cluster of release 0.3.0. */
const SAMPLE = path.join(WORKSPACE, 'apps/storage-shard/testdata/storage-6-split.tar.gz');
const SAMPLE_NODES = [
  ['consensus', 'c1'],
  ['storage-shard', 's1'],
  ['storage-shard', 's2'],
  ['storage-shard', 's3'],
  ['txn-coordinator', 't1'],
] as const;

it('a rolling restart of all nodes fails no request', () =>
  operating({}, async (cluster, load) => {
    for (const id of cluster.ids()) {
      await cluster.restart([id]);
      await cluster.healthy();
      await load.progress();
    }
  }));

it.each(['plain', 'secure'] as const)('a rolling upgrade of a %s cluster with large shards fails no request', (mode) =>
  rollingUpgrade(mode, 500),
);

it('a cluster that the previous release runs at store version 5 raises it under load, and can still step back', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-unfinalized-'));
  execFileSync('tar', ['-xzf', SAMPLE, '-C', folder]);
  const allocate = listedPorts(await freePorts(3 * SAMPLE_NODES.length));
  const processes = SAMPLE_NODES.map(([service, id]) => ({ service, id, ports: allocate(service, 0) }));
  const cluster = new OperatedCluster({ processes }, folder);
  const storeVersion = async (): Promise<number> =>
    (JSON.parse(await cluster.synod('upgrade', '--json')) as { storeVersion: number }).storeVersion;
  try {
    await cluster.restart(cluster.ids(), 'previous');
    await using older = await cluster.previous.sdk().connect(cluster.connectOptions);
    await using client = await connect(cluster.connectOptions);
    const load = new SteadyLoad(older);
    await load.progress();
    expect(await storeVersion()).toBe(5);
    await expect(client.kv.get('a', { timeoutMs: 2_000 })).rejects.toThrow('upgrade a consensus member');

    await cluster.supervisor.terminate(['s3']);
    await cluster.restart(['c1'], 'present');
    await client.kv.put('a', 'new');
    expect(await storeVersion()).toBe(7);
    const steps = [
      ['s3', 'present'],
      ['s1', 'present'],
      ['c1', 'previous'],
      ['s1', 'previous'],
      ['s3', 'previous'],
    ] as const;
    for (const [id, release] of steps) {
      await cluster.restart([id], release);
      await cluster.healthy();
      await load.progress();
    }
    await load.verify();
    expect([await older.kv.get('a'), cluster.crashes]).toEqual(['new', []]);
  } finally {
    await cluster.remove();
  }
});
