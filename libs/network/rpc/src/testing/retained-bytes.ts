import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** Returns the process's memory growth during `work`, excluding garbage. */
export function retainedBytes(work: () => void): number {
  const before = usedBytes();
  work();
  return usedBytes() - before;
}

function usedBytes(): number {
  collectGarbage();
  collectGarbage(); // The second run waits until the buffers of the first are free.
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
