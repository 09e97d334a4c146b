import type { Timestamp } from '@synod/two-phase-commit';
import { committed, handleOf, onePhaseOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

const ALL_KEYS = { start: Buffer.from('0/'), end: undefined };

it('a reader of the history misses no transaction whose outcome arrives after a later write', async () => {
  const bench = new ShardBench(2);
  const readAfter = async (afterTs: Timestamp) => {
    const log = await bench.time.until(bench.host(0).changes.history(ALL_KEYS, afterTs, 1 << 20));
    return log.read(afterTs, bench.now(), 10);
  };
  await bench.ask(onePhaseOf(0, { txn: 'earlier', writes: { '0/a': 'x' } }));
  await bench.ask(prepareOf(0, { txn: 'slow', anchor: 1, writes: { '0/b': 'x' } }));
  const commitTs = bench.now();
  await bench.ask(onePhaseOf(0, { txn: 'later', writes: { '0/c': 'x' } }));
  const first = await readAfter(0n);
  await bench.ask(resolveOf(0, handleOf('slow', 1), committed(commitTs)));
  const second = await readAfter(first.completeTs);
  expect([...first.ids, ...second.ids].map(({ key }) => key)).toEqual(['0/a', '0/b', '0/c']);
});
