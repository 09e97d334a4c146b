import { onePhaseOf, readOf } from '../testing/requests';
import { ShardBench } from '../testing/shard-bench';
import { watch } from '../testing/watch';

it('a node answers reads of 64 MiB in one turn, and further reads in a later turn', async () => {
  const bench = new ShardBench(1);
  await bench.ask(onePhaseOf(0, { txn: 't', writes: { '0/a': 'x'.repeat(1 << 20) } }));
  const read = readOf(0, new Array<string>(8).fill('0/a'), bench.now());
  const reads = Array.from({ length: 10 }, () => watch(bench.send(read)));
  await bench.time.advance(1_000);
  expect(reads.filter(({ value }) => value !== undefined).length).toBe(8);
  expect(reads.at(-1)?.error).toMatchObject({ kind: 'overloaded' });
  expect((await bench.ask(read)).kind).toBe('read');
});
