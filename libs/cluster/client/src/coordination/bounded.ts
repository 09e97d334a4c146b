import { SynodError } from '@synod/runtime';
import type { CallOptions } from '../api/options';

/**
 * Runs a call, and rejects early if its timeout expires or its signal is aborted.
 * @param kind error kind for a timeout: `unavailable` for reads, `outcome-unknown` for writes
 */
export function bounded<T>(
  { signal, timeoutMs }: CallOptions,
  kind: 'unavailable' | 'outcome-unknown',
  call: () => Promise<T>,
): Promise<T> {
  if (signal === undefined && timeoutMs === undefined) return call();
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => reject(signal?.reason as Error);
    const late = (): void => reject(new SynodError(kind, `no answer in ${timeoutMs} ms`));
    const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs);
    signal?.addEventListener('abort', abort, { once: true });
    const end = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    };
    call().finally(end).then(resolve, reject);
  });
}
