import type { Change, ChangesRequest } from '@synod/messages';
import { orderedKey, routerOver, splitMap } from '@synod/routing/testing';
import { UNLIMITED } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { MergedChanges } from './merged-changes';

it('a watch repeats no change when a shard splits that is ahead of the others', async () => {
  const history: Change[] = [15n, 25n].map((version) => ({ key: orderedKey('seats/x'), value: undefined, version }));
  const routing = { map: splitMap('seats/m'), firstNodeOf: (shard: ShardId) => `node-${shard}` };
  const request = ({ shard, afterTs, throughTs }: ChangesRequest) => {
    // The first answer of shard 1 ends early, so the change that shard 2 sends has to wait.
    const completeTs = shard === 1 && afterTs === 1n ? 10n : throughTs;
    const changes = history.filter(
      ({ key, version }) => routing.map.shardOf(key) === shard && afterTs < version && version <= completeTs,
    );
    return Promise.resolve({ kind: 'changes', changes, completeTs, skippedShards: [] });
  };
  const selection = { roots: [1], keys: { key: orderedKey('seats/'), isPrefix: true }, keysOnly: false };
  const merged = new MergedChanges(routerOver(routing, request), selection, 1n);
  const versionsThrough = async (ts: bigint) => (await merged.next(ts, UNLIMITED)).map(({ version }) => version);

  expect(await versionsThrough(20n)).toEqual([]);
  routing.map = splitMap('seats/m', 'seats/t');
  expect(await versionsThrough(20n)).toEqual([15n]);
  expect(await versionsThrough(30n)).toEqual([25n]);
});
