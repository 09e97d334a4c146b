import { AsyncLocalStorage } from 'node:async_hooks';
import { SynodError } from '@synod/runtime';
import { type AnyRecord, lt } from '@synod/sdk';
import { Committer } from '@synod/store-client';
import { z } from 'zod';
import { INDEXES, onLayout } from './stock';

const KEY = { id: 1 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const add = (record?: AnyRecord): AnyRecord => ({ ...record, n: Number(record?.['n'] ?? 0) + 1 });
const count = (requests: string[], kind: string): number => requests.filter((each) => each === kind).length;

/** Returns for each call the field `n` of its record, or the kind or message of its error. */
async function endsOf(calls: Promise<AnyRecord | boolean>[]): Promise<unknown[]> {
  return (await Promise.allSettled(calls)).map((end) => {
    if (end.status === 'fulfilled') return typeof end.value === 'boolean' ? end.value : end.value['n'];
    const { kind, message } = end.reason as Error & { kind?: string };
    return kind ?? message;
  });
}

describe.each(['whole', 'split'])('concurrent writes of one record, in a collection that is %s,', (layout) => {
  const onStock = onLayout.bind(undefined, layout);

  it(
    'share their requests, and a watch reports each',
    onStock(async (stock, { requests }) => {
      await stock.insert({ ...KEY, n: 0 });
      const watch = stock.watch();
      await watch.ready;
      requests.length = 0;
      const change = jest.fn(add);
      const sums = range(20).map((at) => at + 1);
      expect(await endsOf(sums.map(() => stock.update(KEY, change)))).toEqual(sums);
      expect([change.mock.calls.length, count(requests, 'mutate')]).toEqual([20, 1]);
      const seen = new Map<bigint, unknown>();
      for await (const { changes } of watch) {
        for (const { version, record } of changes) seen.set(version, record?.['n']);
        if (changes.at(-1)?.record?.['n'] === 20) break;
      }
      expect([...seen.values()]).toEqual(sums);
    }),
  );

  it(
    'each get their own result or error',
    onStock(async (stock) => {
      await stock.insertMany([
        { ...KEY, n: 0 },
        { id: 2, seat: 2 },
      ]);
      const { version: ifVersion } = (await stock.getEntry(KEY))!;
      const calls: [Promise<AnyRecord | boolean>, unknown][] = [
        [stock.update(KEY, add, { ifVersion }), 1],
        [stock.update(KEY, add, { ifVersion }), 'failed-precondition'],
        [
          stock.update(KEY, () => {
            throw new Error('mine');
          }),
          'mine',
        ],
        [stock.update(KEY, { n: 100, seat: 2 }), 'already-exists'],
        [stock.update(KEY, add, { if: { n: lt(100) } }), 2],
        [stock.update(KEY, { seat: 7 }), 2],
        [stock.delete(KEY), true],
        [stock.delete(KEY), false],
        [stock.update(KEY, add), 'not-found'],
        [stock.upsert(KEY, add), 1],
        [stock.put({ ...KEY, n: 10, seat: 7 }), 10],
      ];
      expect(await endsOf(calls.map(([call]) => call))).toEqual(calls.map(([, end]) => end));
    }),
  );

  it(
    'keep the deadline that an earlier one has set',
    onStock(async (stock, { sleep }) => {
      await stock.insert({ ...KEY, seat: 1 });
      expect(
        await endsOf([stock.update(KEY, add, { ttlMs: 1_000 }), stock.update(KEY, add), stock.update(KEY, add)]),
      ).toEqual([1, 2, 3]);
      await sleep(1_001);
      const expiresAt = new Date(1_000);
      expect(
        await endsOf([stock.upsert(KEY, add), stock.update(KEY, add, { expiresAt }), stock.update(KEY, add)]),
      ).toEqual([1, 2, 'not-found']);
    }),
  );

  it(
    'leave out a call that is aborted after its function has run',
    onStock(async (stock) => {
      await stock.insert(KEY);
      const abort = new AbortController();
      const aborting = (record: AnyRecord): AnyRecord => {
        abort.abort(new Error('gone'));
        return add(record);
      };
      const calls = [
        stock.update(KEY, add),
        stock.update(KEY, aborting, { signal: abort.signal }),
        stock.update(KEY, add),
      ];
      expect(await endsOf(calls)).toEqual([1, 'gone', 2]);
    }),
  );

  it(
    'run their functions in the context of their own callers',
    onStock(async (stock) => {
      const user = new AsyncLocalStorage<number>();
      expect(
        await endsOf(range(5).map((n) => user.run(n, () => stock.upsert(KEY, () => ({ n: user.getStore() }))))),
      ).toEqual(range(5));
      user.disable();
    }),
  );

  it(
    'do not wait for a schema that is stuck',
    onStock(async (stock, { synod, sleep }) => {
      await stock.insert({ ...KEY, n: 0 });
      const schema = z.object({ id: z.number(), n: z.number() }).refine(() => sleep(4_000).then(() => true));
      const slow = await synod.collection('stock', { key: ['id'], schema });
      const calls = [
        stock.update(KEY, add, { timeoutMs: 500 }),
        slow.update(KEY, ({ id, n }) => ({ id, n: n + 1 })),
        stock.update(KEY, add),
      ];
      expect(await endsOf(calls)).toEqual([1, 3, 2]);
    }),
  );

  it(
    'lose nothing beside those of another process',
    onStock(async (stock, { other }) => {
      const handles = [stock, await other.collection('stock')];
      const ends = await endsOf(handles.flatMap((each) => range(40).map(() => each.upsert(KEY, add))));
      expect(new Set(ends)).toEqual(new Set(range(80).map((at) => at + 1)));
    }),
  );
});

describe('after a split, concurrent writes of different records', () => {
  it(
    'share one commit and read no snapshot, also for keys that were deleted',
    onLayout('split', async (stock, { requests }) => {
      const insert = (id: number) => stock.insert({ id, seat: id });
      const move = (id: number) => stock.update({ id }, { seat: -1 - id });
      for (const write of [insert, move, (id: number) => stock.delete({ id }), insert]) {
        requests.length = 0;
        await Promise.all(range(20).map((id) => write(id)));
        expect([count(requests, 'commit'), count(requests, 'read')]).toEqual([1, 0]);
      }
    }),
  );

  it(
    'fail only if they are duplicates',
    onLayout('split', async (stock) => {
      await stock.insert({ id: 1, seat: 1 });
      const records = [
        { id: 1, seat: 9 },
        { id: 2, seat: 1 },
        { id: 3, seat: 3 },
        { id: 4, seat: 4 },
        { id: 5, seat: 4 },
      ];
      const ends = await endsOf(records.map((record) => stock.insert({ ...record, n: 0 })));
      expect([...ends.slice(0, 3), ...ends.slice(3).sort()]).toEqual([
        'already-exists',
        'already-exists',
        0,
        0,
        'already-exists',
      ]);
    }),
  );

  it(
    'notice a new index, and the drop of their collection',
    onLayout('split', async (stock, { other }) => {
      const declared = await other.collection('stock', { key: ['id'], indexes: { byN: ['n'] } });
      await Promise.all(range(3).map((id) => stock.insert({ id, n: 1 })));
      expect(await declared.find({ n: 1 }, { index: 'byN' }).count()).toBe(3);
      await declared.drop();
      expect(await endsOf(range(2).map((id) => stock.insert({ id })))).toEqual(['not-found', 'not-found']);
      await other.collection('stock', { key: ['id'], indexes: INDEXES });
    }),
  );
});

it(
  'writes that break their chains waste few runs of other functions',
  onLayout('whole', async (stock) => {
    await stock.insertMany([KEY, { id: 2, seat: 1 }]);
    const change = jest.fn(add);
    await endsOf(range(100).map((at) => stock.update(KEY, (record) => ({ ...change(record), seat: at % 2 }))));
    expect(await stock.get(KEY)).toMatchObject({ n: 50 });
    expect(change.mock.calls.length).toBeLessThan(600);
  }),
);

it(
  'a write group waits for a locked record, although its timestamp is older',
  onLayout('split', async (stock, { other, sleep }) => {
    await stock.insert({ ...KEY, seat: 1 });
    const theirs = await other.collection('stock');
    const locking = other.transaction(async (tx) => {
      await theirs.in(tx).get(KEY, { lock: true });
      await sleep(100);
      return theirs.in(tx).update(KEY, add);
    });
    await sleep(40);
    expect(await endsOf([locking, stock.update(KEY, (record) => ({ ...add(record), seat: 2 }))])).toEqual([1, 2]);
  }),
);

it(
  'a write that needs no coordinator passes many that wait for one',
  onLayout('split', async (stock, { cluster }) => {
    await stock.insert(KEY);
    cluster.world.node('coordinator-1').kill('power');
    const stuck = endsOf(range(20).map((seat) => stock.update(KEY, { seat }, { timeoutMs: 3_000 })));
    expect(await stock.update(KEY, add, { timeoutMs: 1_000 })).toMatchObject({ n: 1 });
    await stuck;
  }),
);

it(
  'a write group waits for a writer that is still reading its record',
  onLayout('split', async (stock, { requests }) => {
    await stock.insert(KEY);
    requests.length = 0;
    await Promise.all([stock.insert({ id: 2 }), stock.update(KEY, { seat: 1 })]);
    expect(count(requests, 'commit')).toBe(1);
  }),
);

it(
  'an insert succeeds at a coordinator that rejects live checks',
  onLayout('split', async (stock) => {
    const commit = jest.spyOn(Committer.prototype, 'commit');
    commit.mockRejectedValueOnce(new SynodError('invalid-argument', 'reads[0].key is empty'));
    await stock.insert({ id: 2 });
    expect(commit.mock.calls.map(([, { reads }]) => reads.some(({ live }) => live))).toEqual([true, false]);
    commit.mockRestore();
  }),
);
