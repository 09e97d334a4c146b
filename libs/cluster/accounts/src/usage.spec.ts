import type { StoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { foldedLines, type UsageLine, usageRows } from './usage';
import { readUsage } from './usage-report';

const line = (name: string, bytes: number, more: Partial<UsageLine> = {}): UsageLine => ({
  namespace: 'shop',
  kind: 'collection',
  name,
  index: '',
  rows: 10,
  bytes,
  ...more,
});
const LINES = [
  line('orders', 500),
  line('orders', 200, { index: 'byDay' }),
  line('files/', 250, { namespace: '', kind: 'keys' }),
  line('mail', 50, { kind: 'queue' }),
];

it('a collection has the bytes of its indexes, but only its records as rows', () => {
  expect(usageRows(LINES, 'collection')).toEqual([
    { namespace: 'shop', kind: 'collection', name: 'orders', rows: 10, bytes: 700, indexBytes: 200, share: 0.7 },
  ]);
  expect(usageRows(LINES, 'index')).toMatchObject([{ index: 'byDay', rows: 10, bytes: 200 }]);
  expect(usageRows(LINES, 'namespace')).toMatchObject([{ namespace: 'shop', rows: 20, bytes: 750 }, { namespace: '' }]);
});

it('the rows beyond the limit become one', () => {
  expect(usageRows(LINES, 'data', 1)).toMatchObject([{ name: 'orders' }, { kind: null, rows: 20, bytes: 300 }]);
});

it('folding keeps the totals, the largest lines, and the namespace of many small ones', () => {
  const small = Array.from({ length: 500 }, (_, at) => [line(`c${at}`, 2), line('c', 1, { namespace: `n${at}` })]);
  const folded = foldedLines([...small.flat(), line('orders', 900)], 20);
  expect(folded.length).toBeLessThanOrEqual(20);
  expect(folded[0]).toEqual(line('orders', 900));
  expect(usageRows(folded, 'namespace', 1)).toMatchObject([{ namespace: 'shop', bytes: 1_900 }, { bytes: 500 }]);
});

describe('a report', () => {
  const index = { namespace: 'shop', collection: 'orders' };

  /** Reads 20 shards, all led by `a`. Only `b` has used the first of two indexes. */
  function read(failures: Record<string, SynodError> = {}, runningIds = ['a', 'b']) {
    const members = ['a', 'b'].map((nodeId) => ({ nodeId, learner: false, state: 'active' }));
    const state = {
      settings: {},
      nodes: members,
      running: runningIds.map((nodeId) => ({ nodeId })),
      shards: Array.from({ length: 20 }, (_, shard) => ({ report: { shard, leader: 'a', members } })),
    };
    const call = jest.fn(
      async ({ nodeId }: { nodeId: string }, _method: unknown, { shards }: { shards?: number[] }) => {
        if (failures[nodeId] !== undefined) throw await Promise.resolve(failures[nodeId]);
        if (shards === undefined)
          return {
            indexes:
              nodeId === 'b'
                ? [
                    { ...index, id: 1, name: '' },
                    { ...index, id: 2, name: 'of a dropped collection' },
                  ]
                : [],
            observedMs: 5,
          };
        const indexes = ['byUser', 'byDay'].map((name, at) => ({ ...index, id: at + 1, name }));
        return { shards, indexes, lines: [line('orders', shards.length, { index: 'byDay' })] };
      },
    );
    return { call, report: readUsage({ call } as never, state as unknown as StoreState) };
  }

  it('counts each shard once, and an index as used if any node has used it', async () => {
    expect(await read().report).toMatchObject({
      lines: [{ bytes: 20 }],
      unusedIndexes: [{ ...index, index: 'byDay', bytes: 20 }],
      missing: [],
    });
  });

  it('turns to another replica after one failure, and then calls no index unused', async () => {
    const { call, report } = read({ a: new SynodError('unavailable', 'silent') });
    expect(await report).toMatchObject({ lines: [{ bytes: 20 }], unusedIndexes: null, missing: [] });
    expect(call.mock.calls.filter(([{ nodeId }, , { shards }]) => nodeId === 'a' && shards)).toHaveLength(1);
    expect((await read({}, ['b']).report).unusedIndexes).toBeNull();
  });

  it('fails if no node answers, or if one refuses the caller', async () => {
    await expect(read({ b: new SynodError('unavailable', 'silent') }, ['b']).report).rejects.toThrow('silent');
    await expect(read({ a: new SynodError('permission-denied', 'no') }).report).rejects.toThrow('no');
  });
});
