import { WORKSPACE } from '@synod/harness';
import { brokenFacts, isStable, observeCluster } from '../surface/cluster-surface';
import { snapshotOf, updateIfAsked } from '../surface/snapshot';

let observed: Set<string>;

beforeAll(async () => {
  observed = await observeCluster(WORKSPACE);
  updateIfAsked('cluster', [...observed].filter(isStable));
});

it('a cluster has the JSON fields, metrics and HTTP routes of the snapshot (SYNOD_UPDATE_SURFACE=1 writes it)', () => {
  expect(brokenFacts(snapshotOf('cluster'), observed)).toEqual([]);
});

it('the check fails if a field, a metric, a label or a route goes', () => {
  const gone = [
    'json snapshot restore .leftOut:number',
    'label storage-shard synod_ready node',
    'metric consensus synod_wal_sync_seconds histogram',
    'route consensus client /v3/kv/put',
  ];
  const rest = new Set([...observed].filter((fact) => !gone.includes(fact)));
  expect(brokenFacts(snapshotOf('cluster'), rest).sort()).toEqual(gone);
});
