import type { Readable } from 'node:stream';
import { type Clock, systemClock } from '@synod/runtime';

/** Size of a chunk that shows more input behind it: a full TLS record, or a quarter of a plain read. */
const FULL_CHUNK_BYTES = 16 << 10;
/**
 * Time for which one connection may be read in one turn of the event loop, by its traffic. Batches get longer: their time limits count from
 * their arrival, so a node cannot see how long they have waited unread.
 */
const BUDGETS_US = { calls: 2_000, batches: 16_000 };

export type PacedTraffic = keyof typeof BUDGETS_US;

/**
 * Stops reading a connection until the next turn once it has used its time (invariant `turns-stay-short`). Node reads up to 2 MiB from each
 * socket in a turn. That can be ten thousand requests, and even their refusals would hold up Paxos and lease renewals for a second.
 */
export function paceReads(
  socket: Readable,
  traffic: PacedTraffic,
  clock: Pick<Clock, 'monotonicUs'> = systemClock,
): void {
  let sinceUs: number | undefined;
  const endTurn = (): void => {
    sinceUs = undefined;
    socket.resume();
  };
  socket.prependListener('data', ({ length }: Buffer) => {
    if (sinceUs !== undefined || length < FULL_CHUNK_BYTES) return;
    sinceUs = clock.monotonicUs();
    setImmediate(endTurn);
  });
  socket.on('data', () => {
    if (sinceUs !== undefined && clock.monotonicUs() - sinceUs > BUDGETS_US[traffic]) socket.pause();
  });
}
