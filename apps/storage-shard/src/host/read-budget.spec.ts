import { onePhaseOf, readOf, scanOf } from '../testing/requests';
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

it('a node runs 32 surveys at a time, and a failed survey frees its place', async () => {
  const bench = new ShardBench(1);
  const survey = { ...scanOf(0, '0/', '', 1n), kind: 'survey', pieceBytes: 1 } as const;
  await bench.ask(survey);
  const { rows } = bench.shards[0]!.hosts[0].stateMachine;
  jest.spyOn(rows, 'survey').mockRejectedValueOnce(new Error('unreadable'));
  await expect(bench.ask(survey)).rejects.toThrow('unreadable');

  const surveys = Array.from({ length: 40 }, () => watch(bench.send(survey)));
  await bench.time.advance(1_000);
  expect(surveys.filter(({ value }) => value !== undefined).length).toBe(32);
  expect(surveys.at(-1)?.error).toMatchObject({ kind: 'overloaded' });
});
