import type { Count, Emit, Key, Value } from '../api/job';
import type { Attempt } from '../attempt/attempt';
import type { Place } from '../attempt/failure';
import { asVector, cellOf, vectorOf } from './column-pairs';
import { asKey, type Encoded, type Encoder } from '../values/encoding';
import { shown } from '../values/shown';
import type { Outbox } from './outboxes';

/**
 * Size at which the pairs buffered for a user function are flushed before the function returns, in bytes. Flushing early lets a reducer
 * emit more data for one key than fits in memory.
 */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

/** Record, batch or key on which user code runs. */
export interface Subject {
  readonly id: string;
  place(): Place;
  /** Returns a fact that may explain an error of user code, such as the columns of a row. */
  hint?(error: string): string | undefined;
  /** Error that the engine raised while user code was running, such as a failed read of a key's values. */
  readonly fault?: Error | undefined;
}

/** Dependencies of a `Call`, which represents one call of a user's function. */
export interface CallContext {
  readonly attempt: Attempt;
  readonly encode: Encoder;
  readonly outbox: Outbox;
  /** Handles an `emit` or `count` that user code calls after its function has already finished. */
  late(subject: Subject): void;
  /** Throws if user code must not use a counter name. */
  checkCounter(name: string): void;
  /** Passes the pairs emitted so far to the next stage, before the call has finished. */
  overflow(subject: Subject): void;
}

/** One call of a user's function, with its pairs and counts. */
export class Call {
  /** False once the function has returned or its promise has settled. */
  open = true;
  /** Value that the function threw. The wrapper is needed because code can throw `undefined`. */
  thrown: { readonly error: unknown } | undefined = undefined;
  pairCount = 0;
  counts: Map<string, number> | undefined = undefined;
  /** True if some pairs were passed to the next stage before the call finished. The call can then no longer be undone. */
  overflowed = false;
  /** Reference by which `StrayWork` learns that something still holds a call, and could emit through it. */
  readonly mark: object | undefined;

  constructor(
    readonly subject: Subject,
    private readonly context: CallContext,
  ) {
    this.mark = context.attempt.strayWork.callMark;
  }

  get attempt(): Attempt {
    return this.context.attempt;
  }

  readonly emit: Emit = (key, value) => {
    if (!this.open) return this.context.late(this.subject);
    this.add(typeof key === 'string' ? key : this.keyOf(key), this.context.encode(value));
    this.pairCount++;
  };

  emitSlice(bytes: Uint8Array, start: number, end: number, value: unknown): void {
    if (!this.open) return this.context.late(this.subject);
    this.context.outbox.addSlice(bytes, start, end, this.context.encode(value));
    this.limitMemory();
    this.pairCount++;
  }

  emitColumns(keyColumn: unknown, valueColumn: unknown): void {
    if (!this.open) return this.context.late(this.subject);
    const keys = asVector(keyColumn, 'keys');
    const values =
      typeof valueColumn === 'number'
        ? vectorOf(new Float64Array(keys.length).fill(valueColumn))
        : asVector(valueColumn, 'values');
    if (keys.length !== values.length)
      throw new RangeError(`emitColumns got ${keys.length} keys, but ${values.length} values`);
    if (this.context.outbox.addFolded?.(keys, values, (key) => this.keyOf(key)) === true) {
      this.limitMemory();
      this.pairCount += keys.length;
    } else {
      for (let row = 0; row < keys.length; row++) this.emit(cellOf(keys, row) as Key, cellOf(values, row) as Value);
    }
  }

  get count(): Count {
    return (name, amount = 1) => {
      if (!this.open) return this.context.late(this.subject);
      if (!Number.isSafeInteger(amount) || amount < 0) {
        throw new RangeError(`count needs a whole number of 0 or more, not ${shown(amount)}`);
      }
      this.context.checkCounter(name);
      this.counts ??= new Map();
      this.counts.set(name, (this.counts.get(name) ?? 0) + amount);
    };
  }

  protected add(key: string | Uint8Array, value: Encoded): void {
    this.context.outbox.add(key, value);
    this.limitMemory();
  }

  private keyOf(key: unknown): string | Uint8Array {
    const refusal = this.context.outbox.numberKeyRefusal;
    if (refusal !== undefined && (typeof key === 'number' || typeof key === 'bigint')) throw new TypeError(refusal);
    return asKey(key);
  }

  private limitMemory(): void {
    if (this.context.outbox.size <= HELD_BYTES_MAX) return;
    this.overflowed = true;
    this.context.overflow(this.subject);
  }
}
