import { onAbort, pause, UNLIMITED, waitFor, type WaitPorts, type Warn } from '@synod/runtime';
import type { Worker } from '../api/queues';
import { checkFunction } from '../arguments';
import type { Calls } from '../calls';
import { keysOf } from '../queues/names';
import { Warnings } from '../queues/warnings';
import { settingsOf } from '../queues/work-options';
import { checkArguments } from '../signatures/guard';
import type { Signature } from '../signatures/signatures';
import type { Lazy } from './lazy';

const RETRY_US = 1_000_000;

interface Parts {
  readonly calls: Calls;
  readonly waits: WaitPorts;
  readonly warn: Warn;
}

/**
 * Returns a worker that starts as soon as there is a connection. Like a running worker, it outlasts an outage and reports its errors.
 * @throws {SynodError} `invalid-argument`, at once
 */
export function waitingWorker(
  parts: Parts,
  signature: Signature,
  args: readonly unknown[],
  real: Lazy<Worker>,
): Worker {
  const { calls, waits, warn } = parts;
  const [queue, second, third] = args;
  const [options, handler] = typeof second === 'function' && third === undefined ? [{}, second] : [second, third];
  checkArguments(calls, signature, args);
  keysOf(queue);
  checkFunction(handler, 'the handler');
  const { signal, onError } = settingsOf(options);
  calls.begin({ signal });
  const warnings = new Warnings({ ...waits, warn }, queue as string);
  const closing = new AbortController();
  const stops = [signal, calls.closed].map((stop) => onAbort(stop, () => closing.abort()));
  const call = { ...UNLIMITED, signal: closing.signal };

  const report = (error: unknown): void => {
    try {
      if (onError === undefined) warnings.error(error);
      else onError(error);
    } catch (thrown) {
      warnings.error(thrown);
    }
  };
  const start = async (): Promise<void> => {
    while (!closing.signal.aborted) {
      try {
        await waitFor(waits, call, real.get(), 'the connection');
        return;
      } catch (error) {
        if (closing.signal.aborted) return;
        report(error);
        await pause(waits, call, RETRY_US);
      }
    }
  };
  void start().finally(() => stops.forEach((cancel) => cancel()));

  const close: Worker['close'] = async (...given) => {
    closing.abort();
    if (real.value !== undefined) return real.value.close(...given);
    // The connection may still succeed. The worker then ends before it has asked for a message.
    real.opening?.then((worker) => worker.close()).catch(() => undefined);
  };
  return { close, [Symbol.asyncDispose]: () => close() };
}
