import { ORDERED_PREFIX, ORDERED_SPAN } from '@synod/messages';
import { URGENT } from '@synod/runtime';
import { listAtNode } from '../../requests/kinds/list';
import { prefixOf } from '../../state/shard-groups';
import { committed, handleOf, onePhaseOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

const [KEY, CUT] = [`${ORDERED_PREFIX}log/r5`, `${ORDERED_PREFIX}log/r9`];
const reads = { [`${ORDERED_PREFIX}log/`]: 0n };
let bench: ShardBench;

async function countAt(readTs: bigint, { start = ORDERED_SPAN.start, end = CUT } = {}): Promise<number> {
  const range = { start: Buffer.from(start), end: Buffer.from(end), reverse: false, keysOnly: false };
  const request = { kind: 'list' as const, shard: 0, otherShards: [], epochs: [1], limit: 9, readTs, ...range };
  return (await bench.time.until(listAtNode(new Map([[0, bench.host(0)]]), request, URGENT))).rows.length;
}

beforeEach(async () => {
  bench = new ShardBench(1);
  const [kept, given] = [
    { ...ORDERED_SPAN, end: CUT },
    { ...ORDERED_SPAN, start: CUT },
  ];
  await bench.propose(0, { kind: 'split', step: { kind: 'begin', child: 1, kept, given } });
  await bench.propose(0, { kind: 'split', step: { kind: 'commit', child: 1 } });
  await countAt(bench.now());
});

it('a shard that was found empty shows each snapshot the rows of its time', async () => {
  await bench.ask(onePhaseOf(0, { txn: bench.now(), reads, writes: { [KEY]: 'v' } }));
  const during = bench.now();
  expect([await countAt(during, { start: `${KEY}0` }), await countAt(during, { end: KEY })]).toEqual([0, 0]);
  expect(await countAt(during)).toBe(1);
  await bench.ask(onePhaseOf(0, { txn: bench.now(), reads, writes: { [KEY]: undefined } }));
  expect([await countAt(bench.now()), await countAt(during)]).toEqual([0, 1]);
});

it('a page of an empty shard waits for a prepared insert', async () => {
  const txn = bench.now();
  await bench.ask(prepareOf(0, { txn, reads, writes: { [KEY]: 'v' } }));
  const commitTs = bench.now();
  bench.time.after(5_000, () => void bench.send(resolveOf(0, handleOf(txn, 0), committed(commitTs))));
  expect(await countAt(bench.now())).toBe(1);
});

it('an empty shard is searched again only after its rows were replaced', async () => {
  const [{ stateMachine }, [store]] = [bench.host(0), bench.shards[0]!.stores];
  const snapshots = jest.spyOn(store, 'snapshot');
  expect([await countAt(bench.now()), snapshots.mock.calls]).toEqual([0, []]);
  store.transaction((to) => stateMachine.rows.keys.versions.put(to, Buffer.from(KEY), 1n, Buffer.from('v')));
  await stateMachine.preload(prefixOf(0), store);
  stateMachine.load(prefixOf(0), store);
  expect(await countAt(bench.now())).toBe(1);
});
