import type { Fold } from '@synod/kernel';
import { naming, stringifyRecord } from '@synod/records';
import { utf8MarkSize } from '@synod/runtime';
import type { Vector } from '../api/job';
import { PAIR_OVERHEAD_BYTES } from '../output/pair-spool';
import type { Results } from '../output/results';
import { rowEncoder } from '../output/table/table-rows';
import type { Collector } from '../shuffle/collector';
import type { JobSettings } from '../settings/settings';
import { addFolded, type KeyOf } from './column-pairs';
import {
  asJson,
  asNumber,
  asStored,
  asText,
  asTextOrBytes,
  type Encoded,
  type Encoder,
  toBuffer,
} from '../values/encoding';
import { shown } from '../values/shown';
import { distinctText, valueCodec } from './shuffled-values';

/** Buffers the pairs that a call of user code emits. The pairs reach the next stage only if the call succeeds. */
export interface Outbox {
  readonly encode: Encoder;
  /** Memory used by the buffered pairs, in bytes. */
  readonly size: number;
  /** Buffers a copy of a pair. Does no I/O, so any error is caused by user code. */
  add(key: string | Uint8Array, value: Encoded): void;
  /** Copies a pair whose key is a range of `bytes`. */
  addSlice(bytes: Uint8Array, start: number, end: number, value: Encoded): void;
  /** Buffers the pairs of two columns in a shorter form. Returns false if they must be added one by one. */
  addFolded?(keys: Vector, values: Vector, keyOf: KeyOf): boolean;
  /** Reason why a key must not be a number, if the next stage would store its text. */
  readonly numberKeyRefusal?: string | undefined;
  /** Passes the buffered pairs to the next stage. */
  commit(): void;
  /** Drops the buffered pairs. */
  rollback(): void;
}

const ENCODERS: Readonly<Record<Fold, Encoder>> = {
  list: asText,
  distinct: distinctText,
  count: () => '',
  sort: () => '',
  sum: asNumber,
  min: asNumber,
  max: asNumber,
};

/** Buffer for emitted pairs that go to the reducers. Makes no per-pair allocations. */
export class ShuffleOutbox implements Outbox {
  readonly encode: Encoder;
  readonly numberKeyRefusal: string | undefined;

  /** @param settings settings of a user's job. Without them, the caller emits text in an encoding of its own. */
  constructor(
    private readonly collector: Collector,
    private readonly fold: Fold,
    settings?: JobSettings,
  ) {
    this.encode = settings !== undefined && fold === 'list' ? valueCodec(settings).encode : ENCODERS[fold];
    if (settings?.outputCollection === undefined || fold === 'list') return;
    const [field = 'key'] = settings.outputCollection.fields ?? [];
    this.numberKeyRefusal = `the key is a number, but a named reducer stores text in the field ${shown(field)}; emit String(…), or keep the number with a reduce function or a pipeline`;
  }

  get size(): number {
    return this.collector.pairs.size;
  }

  add(key: string | Uint8Array, value: Encoded): void {
    if (typeof value === 'number' || typeof value === 'bigint') this.collector.pairs.addNumber(key, value);
    else this.collector.pairs.add(key, value);
  }

  addSlice(bytes: Uint8Array, start: number, end: number, value: Encoded): void {
    this.collector.pairs.addSlice(bytes, start, end, value);
  }

  addFolded(keys: Vector, values: Vector, keyOf: KeyOf): boolean {
    return addFolded(this.collector.pairs, this.fold, keys, values, keyOf);
  }

  commit(): void {
    this.collector.commit();
  }

  rollback(): void {
    this.collector.rollback();
  }
}

/** Receiver of the pairs that a `ListOutbox` commits. */
export interface PairReceiver {
  /** Returns the reason why the receiver cannot take a pair, or undefined. */
  refusal(key: Buffer, value: Buffer): string | undefined;
  add(key: Buffer, value: Buffer): void;
}

/** Outbox that checks each pair during `emit`, so that an error points to the responsible line of user code. */
export class ListOutbox implements Outbox {
  size = 0;
  private pairs: { key: Buffer; value: Buffer }[] = [];

  constructor(
    readonly encode: Encoder,
    private readonly receiver: PairReceiver,
  ) {}

  add(key: string | Uint8Array, value: Encoded): void {
    const pair = { key: toBuffer(key), value: toBuffer(value) };
    const refusal = this.receiver.refusal(pair.key, pair.value);
    if (refusal !== undefined) throw new RangeError(refusal);
    this.pairs.push(pair);
    this.size += pair.key.length + pair.value.length + PAIR_OVERHEAD_BYTES;
  }

  addSlice(bytes: Uint8Array, start: number, end: number, value: Encoded): void {
    const key = bytes.subarray(start, end);
    if (start < 0 || key.length !== end - start) {
      throw new RangeError(`${start} to ${end} is not a range within ${bytes.length} bytes`);
    }
    this.add(key, value);
  }

  commit(): void {
    for (const { key, value } of this.pairs) this.receiver.add(key, value);
    this.rollback();
  }

  rollback(): void {
    this.pairs = [];
    this.size = 0;
  }
}

/** Returns a buffer for emitted pairs that encodes their values for the job's output format. */
export function resultOutbox(results: Results, receiver: PairReceiver = results): Outbox {
  const { format, table, collection } = results;
  if (collection !== undefined)
    return new ListOutbox((value) => naming(collection.collection, () => stringifyRecord(value)), receiver);
  if (format === 'store') return new ListOutbox(asStored, receiver);
  if (format === 'text') return new ListOutbox(asTextOrBytes, readableLines(receiver));
  const forPairs = format === 'jsonl' ? asJson : asText;
  return new ListOutbox(table === undefined ? forPairs : rowEncoder(format, table, results.foundTypes), receiver);
}

/** Refuses the pairs of which a reader of text drops a part: a byte order mark at the start, or a carriage return at the end. */
function readableLines(receiver: PairReceiver): PairReceiver {
  return {
    refusal: (key, value) =>
      value[value.length - 1] === 0x0d || utf8MarkSize(key) > 0
        ? "a pair begins with a byte order mark or ends with a carriage return, which a reader of text drops; remove it, or choose the output format 'jsonl'"
        : receiver.refusal(key, value),
    add: (key, value) => receiver.add(key, value),
  };
}
