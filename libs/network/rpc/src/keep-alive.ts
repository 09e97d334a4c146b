import type { RpcLimits } from './limits';

/** HTTP/2 connection that can be checked with pings. */
interface Pinged {
  readonly destroyed: boolean;
  /** Whether the connection is still being established. */
  readonly connecting?: boolean;
  ping(answered: () => void): unknown;
  destroy(): void;
}

/**
 * Checks a connection with pings. Closes the connection if no answer arrives in time.
 * @returns function that stops the checks
 */
export function keepAlive(
  session: Pinged,
  { keepaliveTimeMs, keepaliveTimeoutMs }: Pick<RpcLimits, 'keepaliveTimeMs' | 'keepaliveTimeoutMs'>,
): () => void {
  // Count the checks without an answer, not the elapsed time. After a long pause of this process, an answer may have arrived but is still
  // unread.
  const patience = Math.ceil(keepaliveTimeoutMs / keepaliveTimeMs);
  let unanswered = 0;
  const look = setInterval(() => {
    if (session.destroyed || session.connecting === true) return;
    if (unanswered > patience) return session.destroy();
    if (unanswered++ === 0) session.ping(() => (unanswered = 0));
  }, keepaliveTimeMs).unref();
  return () => clearInterval(look);
}
