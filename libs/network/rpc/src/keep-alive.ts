import { backgroundTimers, systemClock, Ticker } from '@synod/runtime';
import type { RpcLimits } from './limits';

/** HTTP/2 connection that can be checked with pings. */
interface Pinged {
  readonly destroyed: boolean;
  /** Whether the connection is still being established. */
  readonly connecting?: boolean;
  /** Calls `heard` when the next data arrive. */
  listen(heard: () => void): void;
  ping(): void;
  destroy(): void;
}

/**
 * Pings a connection on which nothing has arrived for `keepaliveTimeMs`. Closes the connection if no answer arrives in time.
 * @returns function that stops the checks
 */
export function keepAlive(
  session: Pinged,
  { keepaliveTimeMs, keepaliveTimeoutMs }: Pick<RpcLimits, 'keepaliveTimeMs' | 'keepaliveTimeoutMs'>,
): () => void {
  // Count the checks without an answer, not the elapsed time. After a long pause of this process, an answer may have arrived but is still
  // unread.
  const checkMs = Math.min(keepaliveTimeMs, keepaliveTimeoutMs);
  const pingAt = Math.ceil(keepaliveTimeMs / checkMs);
  const closeAt = pingAt + Math.ceil(keepaliveTimeoutMs / checkMs);
  let unanswered = 0;
  const look = (): boolean => {
    if (session.destroyed || session.connecting === true) return true;
    if (unanswered >= closeAt) session.destroy();
    else if (unanswered === 0) session.listen(() => (unanswered = 0));
    else if (unanswered === pingAt) session.ping();
    unanswered++;
    return true;
  };
  const ticker = new Ticker({ clock: systemClock, timers: backgroundTimers }, { busyUs: checkMs * 1_000 }, look);
  ticker.wake();
  return () => ticker.stop();
}
