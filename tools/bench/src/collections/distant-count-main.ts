import { openClient } from '@synod/sdk';
import { closedLoop, inTurns, table } from '../measure';
import { startSynod, SYNOD_ENDPOINTS } from '../zones/hosts';
import { runIsolated } from '../zones/isolated-program';
import { createDistance } from './distance';
import { anyProject, checked, distantRows, splitTasks, synodTasks } from './queries';

const WARM_UP = { inflight: 16, seconds: 3 };

/** Measures a count on three distant machines, from a client on a fourth. Runs in namespaces of its own. */
async function main(folder: string): Promise<string> {
  const say = (text: string): unknown => process.stderr.write(`${text}\n`);
  const unitMs = await createDistance();
  await (await startSynod(folder, undefined)).close();
  const client = await openClient({ endpoints: SYNOD_ENDPOINTS });
  const tasks = await synodTasks(client);
  const count = (): Promise<void> => checked(tasks, 'count', anyProject());
  const lines = [['', 'round trips', 'p50 ms', 'p99 ms']];
  for (const { name, layout } of distantRows(new RegExp(process.argv[2] ?? ''))) {
    if (layout === 'split') say(await splitTasks(client));
    await closedLoop(WARM_UP.inflight, WARM_UP.seconds, count);
    const figures = await inTurns([{ name, run: (seconds) => closedLoop(1, seconds, count) }], {
      rounds: 3,
      seconds: 2,
      say,
    });
    for (const { p50Ms, p99Ms } of figures)
      lines.push([name, (p50Ms / unitMs).toFixed(2), p50Ms.toFixed(1), p99Ms.toFixed(1)]);
  }
  return `measured round trip: ${unitMs.toFixed(1)} ms\n${table(lines)}\n`;
}

runIsolated('npm run bench -- collections query', main);
