import { Session } from 'node:inspector/promises';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { parentPort, workerData } from 'node:worker_threads';
import { type ProbeAnswers, type ProbeName, SOURCE_FUNCTION, WATCHDOG_FD } from './executor/channels';
import { FAMILY_VARIABLE, ProcessFamily } from './executor/process-family';

/**
 * Runs the second thread of an executor, which user code cannot block. The thread answers the worker's probes, and kills the executor with
 * all its descendants when the worker dies.
 */
function main(): void {
  const family = new ProcessFamily(process.pid, process.env[FAMILY_VARIABLE] ?? '');
  const worker = new Socket({ fd: WATCHDOG_FD });
  const answer = <Name extends ProbeName>(name: Name, value: ProbeAnswers[Name]): void => {
    worker.write(`${JSON.stringify([name, value])}\n`);
  };
  const killAll = (): void => {
    family.killStrays();
    family.killGroup();
  };
  createInterface({ input: worker })
    .on('line', (name: ProbeName) => {
      // The worker probes at each check of its limits, so the main thread reports its progress once for each check.
      Atomics.add(workerData as Int32Array, 0, 1);
      if (name === 'memoryBytes') answer(name, process.memoryUsage.rss());
      else void mainThreadSource().then((source) => answer(name, source));
    })
    .on('close', killAll)
    .on('error', killAll);
  parentPort?.postMessage('watching');
}

/**
 * Returns the source position at which user code is running. Uses the V8 inspector, which can interrupt the main thread even in an endless
 * loop. No debugging port is opened.
 */
async function mainThreadSource(): Promise<string | null> {
  const session = new Session();
  session.connectToMainThread();
  const answer = await session.post('Runtime.evaluate', { expression: `${SOURCE_FUNCTION}()` }).catch(() => undefined);
  session.disconnect();
  return (answer?.result.value as string | undefined) ?? null;
}

main();
