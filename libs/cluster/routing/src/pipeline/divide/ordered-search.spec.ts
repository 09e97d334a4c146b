import { contains, type RequestOf } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { scanShards } from '../../key-value/scan';
import { rangeOf } from '../../key-value/scan-range';
import { orderedKey, routerOver, splitMap } from '../../testing/split-map';

const pathOf = (shard: number) => `log/${1_000 + shard}`;

/** Returns the shards 1 to `count` on three nodes. Those in `full` have one row. */
function shardsUpTo(count: number, full: number[], arrive = (_shards: number[]) => Promise.resolve()) {
  const map = splitMap(...Array.from({ length: count - 1 }, (_, at) => pathOf(at + 2)));
  const asked: number[][] = [];
  const router = routerOver(
    { map, firstNodeOf: (shard) => `node-${shard % 3}` },
    async (request: RequestOf<'list'>) => {
      const shards = [request.shard, ...request.otherShards];
      asked.push(shards);
      await arrive(shards);
      const keys = shards.filter((shard) => full.includes(shard)).map((shard) => orderedKey(pathOf(shard)));
      const rows = keys.filter((key) => contains(request, key)).map((key) => ({ key, value: key }));
      return { kind: 'listed', rows, resume: undefined, skippedShards: [] };
    },
  );
  const first = async (reverse = false, start = orderedKey('log/')) => {
    asked.length = 0;
    const range = { ...rangeOf({ prefix: orderedKey('log/') }), start };
    const { rows } = await scanShards(router, range, { limit: 1, readTs: 1n, reverse });
    return rows[0] && map.shardOf(rows[0].key);
  };
  return { asked, first };
}

it.each([false, true])(
  '600 emptied shards take a few requests, and later one for each node (reverse: %s)',
  async (reverse) => {
    const last = reverse ? 1 : 601;
    const { asked, first } = shardsUpTo(601, [last]);
    expect(await first(reverse)).toBe(last);
    expect(asked.length).toBeLessThanOrEqual(14);
    expect(await first(reverse)).toBe(last);
    expect([asked.length, asked.flat().length]).toEqual([4, 601]);
  },
);

it('shards with rows are asked alone, also if they were empty once or have none in some range', async () => {
  const full: number[] = [];
  const { asked, first } = shardsUpTo(9, full);
  await first();
  full.push(2, 3, 4);
  await first();
  await first(false, orderedKey(`${pathOf(2)}x`));
  expect([await first(), asked]).toEqual([2, [[1], [2], [3]]]);
});

it('a search does not wait for a node whose shards it does not reach', async () => {
  const { asked, first } = shardsUpTo(9, [3, 4], async (shards) => {
    if (shards.includes(5)) await new Promise(() => undefined);
  });
  expect(await first()).toBe(3);
  expect(asked.flat()).toContain(5);
});

it('a dispute fails only the searches that reach its shard', async () => {
  const full = [3, 4];
  const { asked, first } = shardsUpTo(9, full, async (shards) => {
    if (shards.includes(6)) throw new SynodError('disputed', 'replicas differ');
  });
  expect(await first()).toBe(3);
  expect(asked).toContainEqual([3, 6]);
  full.length = 0;
  await expect(first()).rejects.toMatchObject({ kind: 'disputed' });
});
