import { WORKSPACE } from '@synod/harness';
import { brokenFacts, observeCluster } from '../surface/cluster-surface';
import { CHECKOUT_TO_FREEZE, freeze, frozen, RELEASES } from '../surface/frozen';

let observed: Set<string>;

beforeAll(async () => {
  observed = await observeCluster(CHECKOUT_TO_FREEZE ?? WORKSPACE);
});

if (CHECKOUT_TO_FREEZE === undefined) {
  it.each(RELEASES)('a cluster has the JSON fields, metrics and HTTP routes of %s', (release) => {
    expect(brokenFacts(frozen(release, 'cluster'), observed)).toEqual([]);
  });

  it('the check fails if a field, a metric, a label or a route goes', () => {
    const gone = [
      'json snapshot restore .leftOut:number',
      'label storage-shard synod_ready node',
      'metric consensus synod_fsync_seconds histogram',
      'route consensus client /v3/kv/put',
    ];
    const all = new Set(RELEASES.flatMap((release) => frozen(release, 'cluster')));
    const rest = new Set([...observed].filter((fact) => !gone.includes(fact)));
    expect(brokenFacts([...all], rest).sort()).toEqual(gone);
  });
} else {
  const checkout = CHECKOUT_TO_FREEZE;
  it('the JSON fields, metrics and HTTP routes of a release are frozen', () => freeze(checkout, 'cluster', observed));
}
