import { aborted, handleOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

it.each([
  ['longer after a coordinator has turned out to be slow', true, [5, 10, 5]],
  ['no longer after a coordinator has died', false, [5, 5, 5]],
])('recovery waits %s', async (_, isAlive, seconds) => {
  const bench = new ShardBench(2);
  const secondsUntilAbort = async () => {
    const txn = bench.now();
    await bench.ask(prepareOf(1, { txn, anchor: 0, writes: { '1/a': 'v' } }));
    let waited = 0;
    for (; bench.host(1).recovery.inDoubtCount > 0 && waited < 60; waited++) {
      await bench.time.advance(1_000_000);
      bench.host(1).sweep();
      await bench.time.advance(20_000);
    }
    if (isAlive) await bench.ask(resolveOf(1, handleOf(txn, 0), aborted()));
    return waited;
  };
  const early = [await secondsUntilAbort(), await secondsUntilAbort()];
  await bench.time.advance(30_000_000);
  expect([...early, await secondsUntilAbort()]).toEqual(seconds);
});
