import {
  addKeyOnce,
  CALL_RESULTS_MAX,
  type Checkpoint,
  type JobSettings,
  keyName,
  type LeftAlone,
  type StoreSink,
  type Order,
} from '@synod/engine';
import type { AttemptId } from '@synod/mapreduce';
import { KEY_BYTES_MAX, type KeyPrefix, Namespace, VALUE_BYTES_MAX } from '@synod/messages';
import type { Clock, Entry } from '@synod/runtime';
import { type BufferedTransaction, readInParts, type StoreClient } from '@synod/store-client';
import { Rewrite } from './rewrite';
import { takenKey, TaskFence } from './task-fence';

/**
 * Thresholds at which a batch of results is written to the store. One more record may overshoot them, so they are well below the limits of
 * a transaction. A batch that rewrites the input is small, because a change of any of its keys makes it start again.
 */
const BATCH = { pairs: 3_000, rewrites: 500, bytes: 1 << 20 } as const;
/**
 * Maximum time before a batch of results is written. Even an empty batch is written, because its checkpoint limits the work that must be
 * repeated after a crash.
 */
export const BATCH_US = 1_000_000;

/** Collects the results of an attempt, and writes them into the store in batches. */
export class FencedSink implements StoreSink {
  readonly format = 'store';
  private batch: Entry[] = [];
  private batchBytes = 0;
  private savedUs: number;
  /** Keys of the namespace in which the prefix lies. */
  private readonly keys: KeyPrefix;

  private constructor(
    private readonly fence: TaskFence,
    private readonly clock: Clock,
    private readonly prefix: Uint8Array,
    private readonly rewrite: Rewrite | undefined,
    readonly resumed: Checkpoint | undefined,
  ) {
    this.savedUs = clock.monotonicUs();
    this.keys = Namespace.ofKey(Buffer.from(prefix)).keys;
  }

  /** Makes an attempt the only writer of its task's output in the store. */
  static async open(
    client: StoreClient,
    clock: Clock,
    attempt: AttemptId,
    prefix: Uint8Array,
    rewrite?: JobSettings['rewrite'],
    recordKey?: Order['recordKey'],
  ): Promise<FencedSink> {
    const fence = new TaskFence(client, attempt, recordKey);
    return new FencedSink(fence, clock, prefix, rewrite && new Rewrite(client.reader, rewrite), await fence.claim());
  }

  get leftAlone(): LeftAlone | undefined {
    return this.fence.leftAlone;
  }

  get due(): boolean {
    if (this.batch.length >= this.duePairs || this.batchBytes >= BATCH.bytes) return true;
    return this.clock.monotonicUs() - this.savedUs >= BATCH_US;
  }

  get isFull(): boolean {
    const { pairs, bytes } = CALL_RESULTS_MAX;
    return this.batch.length >= this.duePairs + pairs || this.batchBytes >= BATCH.bytes + bytes;
  }

  identityOf(key: Buffer): Buffer {
    return key;
  }

  refusal(key: Buffer, value: Buffer): string | undefined {
    const whole = Buffer.concat([this.prefix, key]);
    if (whole.length === 0 || whole.length > KEY_BYTES_MAX)
      return `the key has ${whole.length} bytes with its prefix, but keys of the store have 1 to ${KEY_BYTES_MAX}`;
    if (value.length > VALUE_BYTES_MAX)
      return `the value has ${value.length} bytes, but values of the store have at most ${VALUE_BYTES_MAX}`;
    return this.keys.refusal(this.keys.remove(whole), 'the key');
  }

  add(key: Buffer, value: Buffer): void {
    this.batch.push({ key: Buffer.concat([this.prefix, key]), value: Buffer.from(value) });
    this.batchBytes += this.prefix.length + key.length + value.length;
  }

  save(checkpoint: Checkpoint): Promise<void> {
    return this.finish(checkpoint);
  }

  async finish(checkpoint: Checkpoint): Promise<void> {
    const names = new Set<string>();
    for (const { key } of this.batch) addKeyOnce(names, this.nameOf(key));
    await this.fence.write((transaction) => this.put(transaction, names), checkpoint);
    this.batch = [];
    this.batchBytes = 0;
    this.savedUs = this.clock.monotonicUs();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private get duePairs(): number {
    return this.rewrite ? BATCH.rewrites : BATCH.pairs;
  }

  /** Returns the name of a key as the job has emitted it. */
  private nameOf(key: Buffer): string {
    return keyName(key.subarray(this.prefix.length));
  }

  private async refuseTakenKeys(transaction: BufferedTransaction): Promise<void> {
    const keys = this.batch.map(({ key }) => key);
    const rows = await readInParts(keys, (some) => Promise.all(some.map((key) => transaction.getRow(key))));
    const taken = rows.find((row) => row !== undefined);
    if (taken !== undefined) throw takenKey(this.nameOf(taken.key));
  }

  private async put(transaction: BufferedTransaction, names: ReadonlySet<string>): Promise<Buffer[] | undefined> {
    if (this.fence.isOutputNew) await this.refuseTakenKeys(transaction);
    else this.fence.listKeys(transaction, names);
    if (this.rewrite !== undefined) return this.rewrite.put(transaction, this.batch);
    for (const { key, value } of this.batch) transaction.put(key, value);
    return undefined;
  }
}
