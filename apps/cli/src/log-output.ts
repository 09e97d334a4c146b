// The output of a command that runs as a service is a log. The service matters more than its log, so it outlasts the reader.
import type { Writable } from 'node:stream';
import { endOfOutput } from './failure';

/** Amount of unread output above which lines are dropped. */
const UNREAD_BYTES_MAX = 1 << 20;
/** Time for which a finished command waits for the reader of its log. */
const LAST_LINES_MS = 2_000;

let isLog = false;

export function treatOutputAsLog(): void {
  if (isLog) return;
  isLog = true;
  process.stdout.off('error', endOfOutput);
  for (const stream of [process.stdout, process.stderr]) outlastReader(stream);
}

/** Ends the process of a finished command if an unread log keeps it alive. */
export function abandonUnreadLog(): void {
  if (isLog && process.stdout.writableLength + process.stderr.writableLength > 0)
    setTimeout(() => process.exit(), LAST_LINES_MS).unref();
}

/** Makes a stream ignore a dead reader, and drop lines while its reader stalls. A reader that returns learns how many it has missed. */
export function outlastReader(stream: Writable): void {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  let droppedCount = 0;
  stream.on('error', () => undefined);
  stream.on('drain', () => {
    if (droppedCount > 0) write(`error: ${droppedCount} lines were dropped, because nobody read this output\n`);
    droppedCount = 0;
  });
  stream.write = (...args: unknown[]): boolean => {
    if (stream.writableLength < UNREAD_BYTES_MAX) return write(...args);
    droppedCount++;
    const done = args.at(-1);
    if (typeof done === 'function') process.nextTick(done);
    return false;
  };
}
