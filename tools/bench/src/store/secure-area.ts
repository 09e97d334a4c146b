import { closedLoop, whole } from '../measure';
import { Comparison } from './comparison';
import { uniform } from './keys';
import { KEYS, LARGE_VALUE_BYTES, putter, WARM_UP_SECONDS } from './store-area';
import { startSynod } from './synod-cluster';

/** Number and duration of the measurement rounds. Using many short rounds evens out the noise from compactions and other processes. */
const TURNS = { rounds: 41, seconds: 0.5 };

/** Compares puts on a plain cluster with puts on a cluster with TLS and users. */
export async function secureArea(say: (text: string) => void, only: RegExp): Promise<string> {
  const comparison = new Comparison(say, only, TURNS);
  const clusters = { plain: await startSynod(say), secure: await startSynod(say, 'secure') };
  const puts = (keys: number, size?: number) =>
    Object.entries(clusters).map(([name, system]) => ({
      name,
      system,
      operation: putter(system, uniform(keys), size),
    }));
  try {
    say('warming up');
    for (const { operation } of puts(KEYS)) await closedLoop(64, WARM_UP_SECONDS, operation);
    for (const count of [1, 64, 256, 1_024]) await comparison.run(`put, ${whole(count)} in flight`, count, puts(KEYS));
    await comparison.run('put of 10 KiB, 64 in flight', 64, puts(KEYS / 10, LARGE_VALUE_BYTES));
  } finally {
    await Promise.all(Object.values(clusters).map((cluster) => cluster.remove()));
  }
  return comparison.toString();
}
