import { type Call, type Cancel, onAbort, SynodError } from '@synod/runtime';

// An async generator queues `return()` after a pending `next()`. A consumer that leaves a quiet watch, as `Readable.destroy` does, would
// wait for the next change. So every public iteration is `endable`, and passes the signal of its `Ending` to each of its waits.

/** End of one iteration: its consumer leaves, or the caller's signal aborts. */
export class Ending {
  private readonly controller = new AbortController();
  private cancel: Cancel | undefined;
  /** Whether the consumer has left. */
  isLeft = false;

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Returns the call or the options with a signal that also aborts when the consumer leaves. */
  join<T extends Pick<Call, 'signal'>>(call: T): T & { readonly signal: AbortSignal } {
    const { signal } = call;
    const abort = (): void => this.controller.abort(signal?.reason);
    if (signal?.aborted === true) abort();
    else if (!this.isLeft) this.cancel ??= onAbort(signal, abort);
    return { ...call, signal: this.signal };
  }

  /** Waits for work that takes no signal. Rejects at the end of the iteration, and leaves the work running. */
  race<T>(work: Promise<T>): Promise<T> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(signal.reason as Error);
      if (signal.aborted) fail();
      void work.then(resolve, reject).then(onAbort(signal, fail));
    });
  }

  /** Stops listening to the caller's signal, which may live much longer, until the next `join`. */
  detach(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  leave(): void {
    this.isLeft = true;
    this.controller.abort(new SynodError('failed-precondition', 'the iteration has ended'));
  }
}

/** Returns an iteration whose `return` and `throw` interrupt a pending `next`, which then reports the end. */
export function endable<T>(
  iterate: (ending: Ending) => AsyncGenerator<T, void>,
  ending = new Ending(),
): AsyncGenerator<T, void> {
  type Result = IteratorResult<T, void>;
  const generator = iterate(ending);
  const plain = Object.getPrototypeOf(generator) as AsyncGenerator<T, void>;
  let [asked, answered] = [0, 0];
  const pass = (result: Result): Result => {
    answered++;
    if (result.done === true) ending.detach();
    return result;
  };
  const fail = (error: unknown): Result => {
    const end = pass({ done: true, value: undefined });
    if (ending.isLeft) return end;
    throw error;
  };
  const leave = (): void => {
    // A generator that rests at a `yield`, as at a `break`, ends by itself.
    if (asked === 0 || asked > answered) ending.leave();
    ending.detach();
  };
  generator.next = () => {
    asked++;
    return plain.next.call(generator).then(pass, fail);
  };
  generator.return = (value) => {
    leave();
    return plain.return.call(generator, value);
  };
  generator.throw = (error: unknown) => {
    leave();
    return plain.throw.call(generator, error);
  };
  return generator;
}

/** Returns an iteration that reads from an endable one. The source ends with it, also before the first `next`. */
export function relay<T>(
  source: AsyncIterator<unknown>,
  iterate: () => AsyncGenerator<T, void>,
): AsyncGenerator<T, void> {
  return endable(({ signal }) => {
    onAbort(signal, () => void source.return?.());
    return iterate();
  });
}

/** Serves as the `toJSON` of a query or a list. It has read nothing yet, so its JSON would be a response without the results. */
export function refuseJson(): never {
  throw new SynodError('invalid-argument', 'a query or a list has no JSON; call toArray(), and await its result');
}
