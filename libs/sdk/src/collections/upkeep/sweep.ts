import { type Row, TRANSACTION_KEYS_MAX } from '@synod/messages';
import {
  ALL_RECORDS,
  type Choice,
  chosenPlan,
  conditionText,
  type Definition,
  EVERYTHING,
  Execution,
  keepsPositions,
  type Match,
  matches,
  type Place,
  type Plan,
  planOf,
  type Position,
  type Query,
  recordOf,
  rehearse,
  storedRangeOf,
} from '@synod/records';
import { type Call, crc32, pause, tooLarge } from '@synod/runtime';
import { SnapshotView, TransactionRows } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BulkProgress } from '../../api/collections';
import { isSame } from '../../schema/paths';
import { type Context, hasKind, warnOf } from '../context';
import { newestRow } from '../writes/single-write';

/** Work on many records, such as the build of an index or a migration. */
export interface SweepTask {
  /** Query without `sort`. */
  readonly query: Query;
  /** Row that stores the progress; undefined if the work is not resumable. */
  readonly progressAt: Place | undefined;
  /** Whether a record that moves ahead in an index must not be visited again. A resumed sweep then needs its first snapshot. */
  readonly visitsOnce?: boolean;
  /** Sorted names of the fields that the work sets; undefined if a function decides. */
  readonly fields?: readonly string[] | undefined;
  /** Does the slow work for the rows of a batch. Returns the first row that is not ready; the batch then ends before it. */
  readonly prepare?: (rows: readonly Row[]) => Promise<Row | undefined>;
  /** Handles the records of a batch that still match, in its transaction, and returns the number of changed records. */
  visit(tx: TransactionRows, rows: readonly Row[], definition: Definition, plan: Plan): Promise<number>;
  /** Reports whether an error is about one record, so that a smaller batch may end before that record. */
  readonly isRefusal?: (error: unknown) => boolean;
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

/** Value of a progress row (`FORMATS.collectionRows`). */
interface Progress extends BulkProgress {
  /** Checksum of the query: of its condition if there is a `choice`, and otherwise of its range. */
  readonly query: number;
  /** Plan that gives `after` its meaning; absent for an index build, a migration, and a query by name of an earlier release. */
  readonly choice?: Choice;
  /** Timestamp of the first snapshot. */
  readonly readTs: string;
  /** Position of the last visited record. */
  readonly after?: Position;
  readonly done: boolean;
  /** `fields` of the task that has ended the work. Earlier releases neither write nor read it. */
  readonly fields?: readonly string[] | undefined;
}

/** Goes through the records of a plan in a snapshot. Returns undefined if another process has advanced the progress. */
type Walk = (view: SnapshotView, plan: Plan, start: Progress) => Promise<Progress | undefined>;

/** Number of records in a transaction. A larger batch keeps other writers waiting for longer. */
const BATCH_RECORDS = 250;
/** Time without stored progress after which a process takes the work over from another. */
const TAKEOVER_US = 1_000_000;
/** Time of a task's own work above which it may be the reason why a batch has missed its time limit. */
const SLOW_US = 10_000_000;

/**
 * Visits the records of a query. A snapshot lists them. Each batch is a transaction that reads its records again, so it overwrites no
 * newer write, and that stores the progress, so it takes effect once (invariant `migrated-once`).
 * Source: the online indexer in Chrysafis et al., "FoundationDB Record Layer", SIGMOD 2019.
 */
export class Sweep {
  private readonly progressKey: Buffer | undefined;
  private batchRecords = BATCH_RECORDS;
  /** Value of `after` in the stored progress. */
  private storedAfter: Position | undefined;
  /** Whether the task's own work has taken long for the present batch, and has ended. */
  private wasSlow = false;

  constructor(
    private readonly context: Context,
    private readonly task: SweepTask,
    private readonly nextCall: () => Call,
  ) {
    this.progressKey = task.progressAt === undefined ? undefined : context.layout.keyAt(task.progressAt);
  }

  async run(): Promise<BulkProgress> {
    const first = await this.load();
    for (let stored = first; ; stored = await this.follow()) {
      const end = await this.resume(stored, (view, plan, start) => this.walk(view, plan, start));
      if (end !== undefined)
        return { visited: end.visited, changed: end.changed, ...(first?.done === true && { alreadyDone: true }) };
    }
  }

  /**
   * Lists the records that `run` would visit, and writes nothing.
   * @param look receives the records of each batch, as the snapshot `now` has them
   * @returns whether the work was done before
   */
  async preview(now: SnapshotView, look: (rows: readonly Row[]) => Promise<void>): Promise<boolean> {
    const { layout } = this.context;
    const list: Walk = async (view, plan, start) => {
      const execution = new Execution({ view, layout }, plan, { output: 'keys', reverse: false, after: start.after });
      while (execution.goesOn()) {
        const keys = (await execution.next(BATCH_RECORDS)).map(({ row }) => row.key);
        await look(present(matching(plan, await now.read(keys))));
      }
      return start;
    };
    const stored = await this.load();
    const end = await this.resume(stored, list);
    if (end === undefined) throw this.cannotContinue(stored as Progress);
    return end.done;
  }

  /** Returns undefined if another process has advanced the progress. */
  private async resume(stored: Progress | undefined, walk: Walk): Promise<Progress | undefined> {
    const { store, reader, layout } = this.context;
    const nowTs = await store.timestamps.nextFor(this.nextCall());
    const now = new SnapshotView(store.reader, nowTs, this.nextCall);
    const best = planOf(layout, await reader.definition(now), this.task.query);
    const { choice } = best;
    const progress = stored ?? this.firstProgress(best, nowTs);
    if (progress.query !== this.checksumOf(best, progress))
      throw layout.error('invalid-argument', 'the id belongs to another query or call; choose a new one');
    const { fields } = this.task;
    if (fields !== undefined && progress.fields !== undefined && !isSame(fields, progress.fields))
      throw layout.error(
        'invalid-argument',
        `the id belongs to a change of ${progress.fields.join(', ')}; choose a new one`,
      );
    if (progress.done) return progress;
    const plan = chosenPlan(best.definition, { ...best.query, scan: true }, progress.choice ?? choice);
    if (plan === undefined)
      throw layout.error('failed-precondition', 'the index by which this id has begun was dropped; choose a new id');
    if (stored === undefined) await this.checkCost(now, best);
    this.storedAfter = progress.after;
    const readsKeyOnly = plan.sources.length === 1 && plan.sources[0]?.index === undefined;
    const needsFirst = stored !== undefined && this.task.visitsOnce === true && !readsKeyOnly;
    const firstTs = BigInt(progress.readTs);
    const hasFirst = needsFirst && firstTs <= nowTs && (await this.isFirstSnapshot(firstTs));
    // With a value for each field, the records sort by key, so none can have moved ahead.
    if (needsFirst && !hasFirst && !keepsPositions(plan)) throw this.cannotContinue(progress);
    const readTs = hasFirst ? firstTs : nowTs;
    try {
      return await store.holds.during(readTs, () =>
        walk(new SnapshotView(store.reader, readTs, this.nextCall), plan, progress),
      );
    } catch (error) {
      // The next round finds that the snapshot has gone.
      if (hasKind(error, 'expired') && hasFirst && !(await this.isFirstSnapshot(firstTs))) return undefined;
      throw error;
    }
  }

  private firstProgress(plan: Plan, readTs: Timestamp): Progress {
    // All releases identify index builds and migrations by their range, so that their processes can share the work.
    const form = this.task.query === ALL_RECORDS ? {} : { choice: plan.choice };
    const query = this.checksumOf(plan, form) as number;
    return { query, ...form, readTs: String(readTs), visited: 0, changed: 0, done: false };
  }

  /** Returns undefined if no progress of that form can belong to the plan. */
  private checksumOf(plan: Plan, { choice }: Pick<Progress, 'choice'>): number | undefined {
    const checksum = (...identity: string[]): number =>
      crc32(Buffer.from(JSON.stringify([...identity, this.task.visitsOnce === true])));
    if (choice !== undefined)
      return this.task.query === ALL_RECORDS ? undefined : checksum(conditionText(plan.query.condition));
    const range = storedRangeOf(plan);
    return range && checksum(range.start, range.end);
  }

  /** Runs a query once in advance, so that a missing index or an unclear path fails the work before its first change. */
  private async checkCost(view: SnapshotView, plan: Plan): Promise<void> {
    const { context } = this;
    const scope = { view, layout: context.layout, warn: warnOf(context, context.layout.name) };
    await context.store.holds.during(view.readTs, () => rehearse(scope, plan));
  }

  /** Reports whether the store has the snapshot at which the work began. A restored store has the progress, but nothing of its past. */
  private async isFirstSnapshot(readTs: Timestamp): Promise<boolean> {
    const { store, layout } = this.context;
    try {
      const view = new SnapshotView(store.reader, readTs, this.nextCall);
      const [definition, progress] = await view.read([layout.prefix, this.progressKey as Buffer]);
      return definition !== undefined && progress === undefined;
    } catch (error) {
      if (hasKind(error, 'expired')) return false;
      throw error;
    }
  }

  private cannotContinue({ visited, changed }: Progress): Error {
    return this.context.layout.error(
      'expired',
      `updateMany has changed ${changed} of its first ${visited} records, and cannot continue after a restore or a pause beyond the ` +
        'retention time; begin again with a new id, and with a change that skips the records that are done',
    );
  }

  private async walk(view: SnapshotView, plan: Plan, start: Progress): Promise<Progress | undefined> {
    const { layout, pageRows } = this.context;
    const execution = new Execution({ view, layout }, plan, { output: 'keys', reverse: false, after: start.after });
    let progress = start;
    while (execution.goesOn()) {
      for (const listed = await execution.next(pageRows); listed.length > 0;) {
        const next = await this.commitSome(plan, listed, progress);
        if (next === undefined) return undefined;
        listed.splice(0, next.visited - progress.visited);
        progress = next;
        this.report(progress);
      }
    }
    return this.progressKey === undefined ? progress : this.commit(plan, [], progress);
  }

  /**
   * Commits the first matches. Halves a batch that is refused, whatever the reason: a half may fit into a transaction, win against other
   * writers, or end before a bad record.
   */
  private async commitSome(plan: Plan, listed: readonly Match[], progress: Progress): Promise<Progress | undefined> {
    for (let isFirstTry = true; ; isFirstTry = false) {
      const batch = listed.slice(0, this.batchRecords);
      this.wasSlow = false;
      try {
        const next = await this.commit(plan, batch, progress);
        this.batchRecords = Math.min(BATCH_RECORDS, Math.ceil(this.batchRecords * 1.1));
        return next;
      } catch (error) {
        // The task keeps its results, so the next try is quick.
        if (isFirstTry && this.wasSlow && hasKind(error, 'unavailable')) continue;
        const mayPass = hasKind(error, 'invalid-argument', 'conflict') || this.task.isRefusal?.(error) === true;
        if (!mayPass || batch.length === 1) throw error;
        this.batchRecords = batch.length >> 1;
      }
    }
  }

  /** @param batch empty to store that the work is done */
  private async commit(plan: Plan, batch: readonly Match[], before: Progress): Promise<Progress | undefined> {
    const { context, progressKey } = this;
    const { store, layout, reader } = context;
    const committed = await store.transactions.run(
      async (buffered) => {
        const tx = new TransactionRows(context, buffered);
        const keys = [layout.prefix, ...batch.map(({ row }) => row.key)];
        const [definitionRow, ...read] = await tx.read(progressKey ? [...keys, progressKey] : keys);
        const definition = reader.definitionIn(definitionRow);
        if (progressKey !== undefined) {
          const stored = progressIn(read.pop());
          if (stored?.after !== this.storedAfter || stored?.done === true) return undefined;
        }
        const rows = matching(plan, read);
        const count = await this.readyCount(rows);
        const changed = await this.task.visit(tx, present(rows.slice(0, count)), definition, plan);
        // A transaction has room for more index entries, but such a commit holds up the shard's other writers.
        if (count > 1 && buffered.size.rowCount > TRANSACTION_KEYS_MAX) throw tooLarge('the batch has too many rows');
        const last = batch[count - 1];
        const progress: Progress = {
          ...before,
          ...(last ? { after: last.position } : { done: true, fields: this.task.fields }),
          visited: before.visited + count,
          changed: before.changed + changed,
        };
        if (progressKey !== undefined) tx.write([{ key: progressKey, value: Buffer.from(JSON.stringify(progress)) }]);
        return progress;
      },
      { call: this.nextCall() },
    );
    if (committed.value !== undefined) this.storedAfter = committed.value.after;
    return committed.value;
  }

  /** Returns the number of leading rows that the task can visit now. */
  private async readyCount(rows: readonly (Row | undefined)[]): Promise<number> {
    const { clock } = this.context.waits;
    const startUs = clock.monotonicUs();
    const unready = await this.task.prepare?.(present(rows));
    this.wasSlow = clock.monotonicUs() - startUs > SLOW_US;
    return unready === undefined ? rows.length : rows.indexOf(unready);
  }

  /** Waits while another process advances the work, and returns its last progress. */
  private async follow(): Promise<Progress | undefined> {
    for (let seen: Progress | undefined; ;) {
      const stored = await this.load();
      if (stored === undefined || stored.done || stored.after === seen?.after) return stored;
      seen = stored;
      this.report(stored);
      await pause(this.context.waits, this.nextCall(), TAKEOVER_US);
    }
  }

  private async load(): Promise<Progress | undefined> {
    return this.progressKey && progressIn(await newestRow(this.context, this.progressKey, this.nextCall()));
  }

  private report({ visited, changed }: Progress): void {
    this.task.onProgress?.({ visited, changed });
  }
}

/** Replaces the rows that no longer match by undefined. */
function matching({ query: { condition } }: Plan, rows: readonly (Row | undefined)[]): (Row | undefined)[] {
  return rows.map((row) => (row && (condition === EVERYTHING || matches(condition, recordOf(row))) ? row : undefined));
}

function present(rows: readonly (Row | undefined)[]): Row[] {
  return rows.filter((row) => row !== undefined);
}

function progressIn(row: Row | undefined): Progress | undefined {
  return row && (JSON.parse(row.value.toString()) as Progress);
}
