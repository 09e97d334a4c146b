import { isUtf8 } from 'node:buffer';
import {
  type Checkpoint,
  encodeKeyLists,
  keyListPrefix,
  type LeftAlone,
  type Order,
  OUTPUT_MODES,
} from '@synod/engine';
import { invariant } from '@synod/invariant';
import {
  advanceFence,
  type AttemptId,
  type AttemptName,
  claimFence,
  type Fence,
  type FenceRow,
  parseAttemptId,
  taskName,
} from '@synod/mapreduce';
import { jobRowKey, type Row } from '@synod/messages';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { BufferedTransaction, StoreClient } from '@synod/store-client';
import { decodeSkipped, encodeSkipped } from './skipped-rows';

/**
 * Stored form of a checkpoint. It is kept in the task's fence row, the row that names the only attempt that may write. The list of skipped
 * records is stored in separate rows, because it may not fit into one value.
 */
type Saved = Progress & {
  readonly cursor: string;
  readonly skippedCount: number;
  readonly leftAlone?: LeftAlone | undefined;
};

/**
 * Part of a checkpoint that has two formats. Format 1 carries no number, and lies between two calls. Format 2 lies inside a call.
 * A worker that knows only format 1 would write the first results of that call again. Format 2 therefore has no field `counters`, without
 * which such a worker fails before it calls user code. That counts as a fault of its machine, so the task moves to another worker.
 */
type Progress =
  | { readonly format?: undefined; readonly counters: Checkpoint['counters'] }
  | { readonly format: 2; readonly inside: Pick<Checkpoint, 'counters' | 'ahead'> };

/** Puts a batch of results into a transaction. In a job that rewrites its input, returns the keys that it has left alone. */
type PutResults = (transaction: BufferedTransaction) => Promise<readonly Buffer[] | undefined>;

/**
 * Kinds of error after which a store transaction is retried. Failing the whole task attempt would also be safe, but the next attempt would
 * have to run user code again.
 */
const TRANSIENT: readonly ErrorKind[] = ['outcome-unknown', 'expired', 'unavailable', 'overloaded', 'conflict'];
const TRIES_MAX = 2;
/** Limits on the keys that the fence row lists as left alone. Further keys are only counted. */
const LISTED_MAX = { keys: 1_000, characters: 64 * 1024 } as const;

/**
 * Runs the transactions of one attempt. Each transaction checks the task's fence row, which names the only attempt that may write
 * (invariant `results-are-written-once`).
 */
export class TaskFence {
  private readonly attempt: AttemptName;
  /** Last value that this attempt wrote to the task's fence row, which names the only attempt that may write. */
  private last: FenceRow<Saved> | undefined;
  /** True if the job's output was empty at the start, so that a result may replace nothing. Known once the task is claimed. */
  isOutputNew = false;
  /** Timestamp at which the master has opened the job's output. No row up to it is a result of the job. Known once the task is claimed. */
  openedTs = 0n;

  constructor(
    private readonly client: Pick<StoreClient, 'transactions'>,
    id: AttemptId,
    private readonly recordKey?: Order['recordKey'],
  ) {
    const attempt = parseAttemptId(id);
    if (attempt === undefined) throw new SynodError('invalid-argument', `${id} is not the id of an attempt`);
    this.attempt = attempt;
  }

  /** Reports whether a checkpoint is the last that has committed. */
  isAt({ cursor, ahead }: Checkpoint): boolean {
    const saved = this.last?.checkpoint;
    return saved?.cursor === cursor && progressIn(saved).ahead?.count === ahead?.count;
  }

  get leftAlone(): LeftAlone | undefined {
    return this.last?.checkpoint?.leftAlone;
  }

  /**
   * Stops all earlier attempts of the task from writing. Returns their last checkpoint.
   * @throws {SynodError} `failed-precondition` if the job has ended or a newer attempt holds the task
   */
  async claim(): Promise<Checkpoint | undefined> {
    const { row, skipped } = await this.transact(async (transaction, fence) => {
      const verdict = claimFence(fence, this.attempt);
      if (verdict.kind === 'refused') throw fencedOut(fence);
      transaction.put(this.key(), JSON.stringify(verdict.row));
      const keys = Array.from({ length: verdict.row.checkpoint?.skippedCount ?? 0 }, (_, index) =>
        this.key(`/${index}`),
      );
      return { row: verdict.row, skipped: await transaction.getMany(keys) };
    });
    this.last = row;
    if (row.checkpoint === undefined) return undefined;
    const { cursor } = row.checkpoint;
    return {
      cursor,
      ...progressIn(row.checkpoint),
      skipped: skipped.map((json) => decodeSkipped(String(json), this.recordKey)),
    };
  }

  /** Returns the present row of a key. */
  read(key: Buffer): Promise<Row | undefined> {
    return this.transact((transaction) => transaction.getRow(key));
  }

  /**
   * Writes results and a checkpoint atomically.
   * @throws {SynodError} `failed-precondition` if the job has ended or a newer attempt holds the task
   */
  async write(put: PutResults, { cursor, counters, ahead, skipped }: Checkpoint): Promise<void> {
    const { last } = this;
    const progress: Progress = ahead === undefined ? { counters } : { format: 2, inside: { counters, ahead } };
    invariant(last !== undefined, 'results-are-written-once');
    this.last = await this.transact(async (transaction, fence) => {
      const saved = { cursor, ...progress, skippedCount: skipped.length };
      const verdict = advanceFence(fence, last, saved);
      if (verdict.kind === 'refused') throw fencedOut(fence);
      invariant(verdict.row.batches === last.batches + 1, 'results-are-written-once');
      if (verdict.kind === 'written') return verdict.row;
      const left = await put(transaction);
      const leftAlone = left && withKeys(this.leftAlone, left);
      const row = { ...verdict.row, checkpoint: { ...saved, leftAlone } };
      for (let index = last.checkpoint?.skippedCount ?? 0; index < skipped.length; index++)
        transaction.put(this.key(`/${index}`), encodeSkipped(skipped[index]!, this.recordKey));
      transaction.put(this.key(), JSON.stringify(row));
      return row;
    });
  }

  /** Lists the keys of the batch that `write` is writing, for the master's check of `one-result-for-each-key`. */
  listKeys(transaction: BufferedTransaction, names: Iterable<string>): void {
    const { job, kind, index } = this.attempt;
    const batch = `${taskName(kind, index)}/${this.last?.batches}`;
    for (const [part, list] of encodeKeyLists(names))
      transaction.put(jobRowKey(job, `${keyListPrefix(part)}/${batch}`), list);
  }

  /**
   * Runs `work` in a transaction that first reads the job's row and the task's fence row. Because of these reads, the transaction cannot
   * commit after the job has ended, or after a newer attempt has claimed the task.
   */
  private async transact<T>(
    work: (transaction: BufferedTransaction, fence: Fence<Saved>) => T | Promise<T>,
  ): Promise<T> {
    for (let tries = 1; ; tries++) {
      try {
        const { value } = await this.client.transactions.run(async (transaction) => {
          const [job, task] = await Promise.all([
            transaction.getRow(jobRowKey(this.attempt.job)),
            transaction.get(this.key()),
          ]);
          this.isOutputNew = job?.value.toString() === OUTPUT_MODES.new;
          this.openedTs = job?.version ?? 0n;
          return work(transaction, {
            open: job !== undefined,
            row: task && (JSON.parse(task.toString()) as FenceRow<Saved>),
          });
        });
        return value;
      } catch (cause) {
        if (!(cause instanceof SynodError) || !TRANSIENT.includes(cause.kind)) throw cause;
        if (tries === TRIES_MAX)
          throw new SynodError('unavailable', `cannot write into the store: ${cause.message}`, { cause });
      }
    }
  }

  private key(suffix = ''): Buffer {
    const { job, kind, index } = this.attempt;
    return jobRowKey(job, taskName(kind, index) + suffix);
  }
}

/** Returns the error for a result whose key exists in an output that was empty at the start. */
export function takenKey(name: string): SynodError {
  return new SynodError(
    'invalid-argument',
    `two results have the key ${name}, or another writer has created it during the job; give each result its own key, or combine them in a reducer. To replace what others write, use --merge or merge: true`,
  );
}

function progressIn(saved: Progress): Pick<Checkpoint, 'counters' | 'ahead'> {
  if (saved.format === undefined) return { counters: saved.counters };
  if (saved.format === 2) return saved.inside;
  throw new SynodError('unavailable', 'a newer worker has saved the progress of the task; upgrade this worker');
}

function withKeys(earlier: LeftAlone | undefined, added: readonly Buffer[]): LeftAlone {
  const keys = [...(earlier?.keys ?? [])];
  let characters = keys.join('').length;
  for (const key of added.slice(0, LISTED_MAX.keys - keys.length)) {
    const text = isUtf8(key) ? key.toString() : `hex:${key.toString('hex')}`;
    characters += text.length;
    if (characters <= LISTED_MAX.characters) keys.push(text);
  }
  return { count: (earlier?.count ?? 0) + added.length, keys };
}

function fencedOut({ open }: Fence<Saved>): SynodError {
  const cause = open ? 'a newer attempt has taken over the task' : 'the job has ended';
  return new SynodError('failed-precondition', `the attempt may no longer write into the store: ${cause}`);
}
