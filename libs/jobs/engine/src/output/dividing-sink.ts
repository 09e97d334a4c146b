// One call of user code may emit more results than fit into a transaction. They are then written in parts:
//
//   1. spool    results that do not fit wait in a temporary file, because a call cannot wait for the store
//   2. write    after the call has succeeded, each part commits with the last checkpoint and the number of results ahead of it
//   3. replay   after a crash, the next attempt starts at that checkpoint, and drops as many results as are written already
//
// Step 3 keeps the invariant `results-are-written-once` only if the call emits the same keys again, so it compares checksums.
import { VALUE_BYTES_MAX } from '@synod/messages';
import { crc32 } from '@synod/runtime';
import type { Attempt } from '../attempt/attempt';
import { badInput } from '../attempt/failure';
import type { Ahead, Checkpoint, Divide, LeftAlone, ResultSink, StoreSink } from '../attempt/result-sink';
import { PairSpool } from './pair-spool';

/** Checkpoint before the first record or key. Its cursor is neither an input position nor a base64 key. */
const START: Checkpoint = { cursor: '(start)', counters: {}, skipped: [] };
const NONE: Ahead = { count: 0, keysSum: 0, valuesSum: 0 };
/** Longest cursor that fits into the task's fence row. A giant reduce key has a longer one. */
const CURSOR_BYTES_MAX = VALUE_BYTES_MAX / 2;

/** Sink that takes any number of results between two saves, and divides them into the transactions of another sink. */
export class DividingSink implements ResultSink {
  readonly format = 'store';
  readonly resumed: Checkpoint | undefined;
  /** Last checkpoint between two calls. */
  private base: Checkpoint;
  /** Results since `base` that the other sink has got, in this attempt or an earlier one. */
  private ahead = NONE;
  /** Value of `ahead` after each result since the other sink's last save. */
  private unsaved: Ahead[] = [];
  /** Results that an earlier attempt has written, until this attempt has passed them. */
  private replayed: Ahead | undefined;
  private readonly spool: PairSpool<Buffer, Buffer>;

  constructor(
    private readonly sink: StoreSink,
    private readonly attempt: Pick<Attempt, 'scratchPrefix' | 'settings'>,
  ) {
    const { ahead, ...base } = sink.resumed ?? START;
    this.base = base;
    this.replayed = ahead;
    this.resumed = base.cursor === START.cursor ? undefined : base;
    this.spool = new PairSpool(() => `${attempt.scratchPrefix}.spool`);
  }

  get leftAlone(): LeftAlone | undefined {
    return this.sink.leftAlone;
  }

  get callPairsMax(): number | undefined {
    return this.sink.callPairsMax;
  }

  get due(): boolean {
    return this.spool.bytes > 0 || this.sink.due;
  }

  refusal(key: Buffer, value: Buffer): string | undefined {
    return this.sink.refusal(key, value);
  }

  add(key: Buffer, value: Buffer): void {
    if (this.replayed !== undefined) this.replay(key, value, this.replayed);
    else if (this.spool.bytes > 0 || this.sink.isFull) this.spool.add(key, value);
    else this.pass(key, value);
  }

  async save(checkpoint: Checkpoint): Promise<void> {
    // The store is ahead of this checkpoint.
    if (this.replayed !== undefined) return;
    if (this.spool.bytes > 0) await this.writeSpool();
    if (checkpoint.cursor.length > CURSOR_BYTES_MAX) return this.savePart();
    const divide = this.takeUnsaved();
    this.base = checkpoint;
    this.ahead = NONE;
    await this.sink.save(checkpoint, divide);
  }

  async finish(checkpoint: Checkpoint): Promise<void> {
    if (this.replayed !== undefined) throw otherKeys(this.replayed);
    await this.writeSpool();
    await this.sink.finish(checkpoint, this.takeUnsaved());
  }

  close(): Promise<void> {
    this.spool.clear();
    return this.sink.close();
  }

  private pass(key: Buffer, value: Buffer): void {
    this.unsaved.push(this.advance(key, value));
    this.sink.add(key, value);
  }

  private replay(key: Buffer, value: Buffer, written: Ahead): void {
    const { count, keysSum, valuesSum } = this.advance(key, value);
    if (count < written.count) return;
    if (keysSum !== written.keysSum) throw otherKeys(written);
    this.replayed = undefined;
    if (valuesSum === written.valuesSum || !this.attempt.settings.deterministic) return;
    throw badInput(
      `a task was interrupted after it had written ${count} results of a large call, and the repeated call emitted other values; derive the values from its input, or set deterministic: false to accept results from both calls`,
    );
  }

  private advance(key: Buffer, value: Buffer): Ahead {
    const { count, keysSum, valuesSum } = this.ahead;
    const identity = this.sink.identityOf(key, value);
    return (this.ahead = {
      count: count + 1,
      keysSum: chained(keysSum, identity),
      valuesSum: chained(valuesSum, value),
    });
  }

  private async writeSpool(): Promise<void> {
    for (const pairs of this.spool.groups()) {
      for (const [key, value] of pairs) {
        if (this.sink.due) await this.savePart();
        this.pass(key, value);
      }
    }
    this.spool.clear();
  }

  private async savePart(): Promise<void> {
    if (this.unsaved.length > 0) await this.sink.save({ ...this.base, ahead: this.ahead }, this.takeUnsaved());
  }

  private takeUnsaved(): Divide {
    const { base, unsaved } = this;
    this.unsaved = [];
    return (count) => ({ ...base, ahead: unsaved[count - 1]! });
  }
}

/** Adds bytes to a checksum. Their length counts too, so that `a`, `bc` differs from `ab`, `c`. */
function chained(sum: number, bytes: Uint8Array): number {
  return crc32(bytes, (sum ^ bytes.length) >>> 0);
}

function otherKeys({ count }: Ahead): Error {
  return badInput(
    `a task was interrupted after it had written ${count} results of a large call, and the repeated call emitted other keys or failed; a call with so many results must emit the same keys in the same order every time, so derive them from its input`,
  );
}
