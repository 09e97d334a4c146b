// Three batches of a sweep are under way at a time: one is listed, one is planned, and one commits. They commit in order, because each
// checks the progress row that the one before has written (invariant `migrated-once`), and because a refused record must end the work.
//
// The rows of a batch come from one of three sources:
//   listed       the snapshot that lists the records. Each record is read once.
//   present      a new snapshot for each batch. The listed rows age, so a sweep changes to this source for good as soon as a batch has not
//                confirmed them: after a mismatch, or after a batch that wrote nothing.
//   transaction  after a mismatch, and for the records that cannot be planned
import { type ReadVersion, type Row, TRANSACTION_KEYS_MAX, type Write } from '@synod/messages';
import { Execution, type Match, type Plan, type PlannedWrite, relationsBy } from '@synod/records';
import { type Call, tooLarge, waitFor } from '@synod/runtime';
import { BATCH, BatchWriter, SnapshotView, TransactionRows } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import { type Context, hasKind } from '../../context';
import { contextOf, relationsIn, type Target } from '../../relations/target';
import { newestRow } from '../../writes/single-write';
import type { SameCollection } from './same-collection';
import { matching, matchingWith, present, type Progress, progressIn, type RowFilter, type SweepTask } from './task';

export interface BatchParts {
  readonly context: Context;
  readonly task: SweepTask;
  readonly plan: Plan;
  readonly nextCall: () => Call;
  readonly progressKey: Buffer | undefined;
  readonly collection: SameCollection;
  readonly report: (progress: Progress) => void;
}

/** Listed record in a batch. */
interface Visit {
  readonly match: Match;
  /** Whether its plan writes. */
  readonly isChanged: boolean;
}

/** Signal that another process has advanced the progress. */
class Overtaken extends Error {}

/** Time of a task's own work above which it may be the reason why a transaction has missed its time limit. */
const SLOW_US = 10_000_000;
const NOTHING: PlannedWrite = { checks: [], writes: [] };

/** One pass of a sweep through the records of a snapshot. */
export class Batches {
  private readonly writer: BatchWriter<Visit>;
  /** Version of the progress row; undefined if it must be read. */
  private progressVersion: Timestamp | undefined;
  /** Number of records in a transaction. */
  private transactionRecords: number = BATCH.records;
  /** Whether the task's own work has taken long for the present transaction, and has ended. */
  private wasSlow = false;

  constructor(
    private readonly parts: BatchParts,
    /** Progress as it is stored. */
    private progress: Progress,
    private source: 'listed' | 'present',
  ) {
    const { context, nextCall, progressKey } = parts;
    this.writer = new BatchWriter<Visit>(context.store.writes, {
      nextCall,
      isOrdered: true,
      seal: progressKey && ((visits) => this.planProgress(progressKey, visits)),
      written: (visits, version) => this.noteWritten(visits, version),
      retry: (visits) => this.retry(visits.map(({ match }) => match)),
    });
  }

  /** Visits the remaining records. Returns undefined if another process has advanced the progress. */
  async run(view: SnapshotView): Promise<Progress | undefined> {
    try {
      await this.visitAll(view).finally(() => this.writer.settle());
      if (this.parts.progressKey !== undefined) await this.transact([]);
      return this.progress;
    } catch (error) {
      if (error instanceof Overtaken) return undefined;
      throw error;
    }
  }

  private async visitAll(view: SnapshotView): Promise<void> {
    const { context, plan } = this.parts;
    const { layout, pageRows } = context;
    let { after } = this.progress;
    const list = (output: 'records' | 'keys'): Execution =>
      new Execution({ view, layout, relations: relationsIn(view) }, plan, { output, reverse: false, after });
    let output = this.wantedOutput();
    for (let execution = list(output); execution.goesOn();) {
      const listed = await execution.next(pageRows);
      after = listed.at(-1)?.position ?? after;
      while (listed.length > 0) {
        const batch = listed.slice(0, BATCH.records);
        listed.splice(0, await this.visitSome(batch, output === 'records' ? view.readTs : undefined));
      }
      if (output === 'records' && this.wantedOutput() === 'keys' && execution.goesOn()) {
        output = 'keys';
        execution = list(output);
      }
    }
  }

  private wantedOutput(): 'records' | 'keys' {
    return this.source === 'listed' && this.canPlan() ? 'records' : 'keys';
  }

  private canPlan(): boolean {
    const { context, task, plan } = this.parts;
    const { known } = context.reader;
    // A conditional write cannot check that the related records are still the same.
    if (plan.query.related !== undefined) return false;
    return known !== undefined && task.needsTransactions?.(known.definition) !== true;
  }

  /**
   * Hands the first matches to the writer, and returns their number.
   * @param listedTs timestamp of their rows; undefined if only keys were listed
   */
  private async visitSome(batch: readonly Match[], listedTs: Timestamp | undefined): Promise<number> {
    const { context, task, nextCall } = this.parts;
    const { writer } = this;
    const rows = this.canPlan() ? await this.rowsOf(batch, listedTs) : undefined;
    if (rows === undefined) {
      await writer.end();
      await this.retry(batch);
      return batch.length;
    }
    // An aborted call throws here. After `prepare` has begun, its rejection would have no handler.
    const call = nextCall();
    const preparing = task.prepare?.(present(rows));
    const unready = preparing && (await waitFor(context.waits, call, preparing, 'the function'));
    const count = unready === undefined ? rows.length : rows.indexOf(unready);
    let isPlanned = true;
    for (let at = 0; at < count; at++) {
      const plan = this.planOf(rows[at]);
      isPlanned &&= plan !== undefined;
      const visit = { match: batch[at] as Match, isChanged: plan !== undefined && plan.writes.length > 0 };
      const sending = writer.add(visit, plan);
      if (sending !== undefined) await sending;
    }
    // A record without a plan is probably refused, so no work is begun for later ones.
    await (isPlanned ? writer.flush() : writer.end());
    return count;
  }

  /** Returns the rows that still match; undefined if one has expired. A transaction has such a record deleted. */
  private async rowsOf(
    batch: readonly Match[],
    listedTs: Timestamp | undefined,
  ): Promise<(Row | undefined)[] | undefined> {
    const { context, plan, nextCall, collection } = this.parts;
    const { store, layout } = context;
    const listed = batch.map(({ row }) => row);
    if (listedTs !== undefined && this.source === 'listed') return unlessExpired(listed, listedTs);
    const now = new SnapshotView(store.reader, await store.timestamps.nextFor(nextCall()), nextCall);
    const [definition, ...rows] = await now.read([layout.prefix, ...listed.map(({ key }) => key)]);
    await collection.definitionIn(definition);
    return unlessExpired(matching(plan, rows), now.readTs);
  }

  private planOf(row: Row | undefined): PlannedWrite | undefined {
    if (row === undefined) return NOTHING;
    const plan = this.parts.task.plan(row);
    return plan === 'unchanged' ? { checks: [{ key: row.key, version: row.version }], writes: [] } : plan;
  }

  /** Returns undefined if another process has advanced the progress. */
  private async planProgress(key: Buffer, visits: readonly Visit[]): Promise<PlannedWrite | undefined> {
    const { context, nextCall, collection } = this.parts;
    if (this.progressVersion === undefined) {
      const row = await newestRow(context, key, nextCall());
      if (!this.isOwn(progressIn(row))) return undefined;
      this.progressVersion = row?.version ?? 0n;
    }
    const checks: ReadVersion[] = [
      { key: context.layout.prefix, version: collection.version },
      { key, version: this.progressVersion },
    ];
    return { checks, writes: [progressWrite(key, this.progressAfter(visits))] };
  }

  private isOwn(stored: Progress | undefined): boolean {
    return stored?.after === this.progress.after && stored?.done !== true;
  }

  private progressAfter(visits: readonly Visit[]): Progress {
    const changed = visits.filter(({ isChanged }) => isChanged).length;
    return this.advanced((visits.at(-1) as Visit).match, visits.length, changed);
  }

  /** @param last undefined at the end of the work */
  private advanced(last: Match | undefined, visited: number, changed: number): Progress {
    const { progress } = this;
    return {
      ...progress,
      ...(last ? { after: last.position } : { done: true, fields: this.parts.task.fields }),
      visited: progress.visited + visited,
      changed: progress.changed + changed,
    };
  }

  private noteWritten(visits: readonly Visit[], version: Timestamp | undefined): void {
    const progress = this.progressAfter(visits);
    if (this.parts.progressKey === undefined && progress.changed === this.progress.changed) this.source = 'present';
    this.progress = progress;
    this.progressVersion = version;
    this.parts.task.forget?.(visits.map(({ match }) => match.row));
    this.parts.report(progress);
  }

  private async retry(batch: readonly Match[]): Promise<void> {
    this.source = 'present';
    this.progressVersion = undefined;
    for (const left = [...batch]; left.length > 0;) {
      const visited = left.splice(0, await this.transactSome(left));
      this.parts.task.forget?.(visited.map(({ row }) => row));
      this.parts.report(this.progress);
    }
  }

  /**
   * Commits the first matches, and returns their number. Halves a batch that is refused, whatever the reason: a half may fit into a
   * transaction, win against other writers, or end before a bad record.
   */
  private async transactSome(listed: readonly Match[]): Promise<number> {
    for (let isFirstTry = true; ; isFirstTry = false) {
      const batch = listed.slice(0, this.transactionRecords);
      this.wasSlow = false;
      try {
        const count = await this.transact(batch);
        this.transactionRecords = Math.min(BATCH.records, Math.ceil(this.transactionRecords * 1.1));
        return count;
      } catch (error) {
        // The task keeps its results, so the next try is quick.
        if (isFirstTry && this.wasSlow && hasKind(error, 'unavailable')) continue;
        const mayPass = hasKind(error, 'invalid-argument', 'conflict') || this.parts.task.isRefusal?.(error) === true;
        if (!mayPass || batch.length === 1) throw error;
        this.transactionRecords = batch.length >> 1;
      }
    }
  }

  /**
   * Reads the records again, and visits those that are ready. Returns their number.
   * @param batch empty to store that the work is done
   */
  private async transact(batch: readonly Match[]): Promise<number> {
    const { context, task, plan, progressKey, nextCall, collection } = this.parts;
    const { store, layout } = context;
    const { value: progress } = await store.transactions.run(
      async (buffered) => {
        const tx = new TransactionRows(context, buffered);
        const keys = [layout.prefix, ...batch.map(({ row }) => row.key)];
        const [definitionRow, ...read] = await tx.read(progressKey ? [...keys, progressKey] : keys);
        const definition = await collection.definitionIn(definitionRow);
        if (progressKey !== undefined && !this.isOwn(progressIn(read.pop()))) return undefined;
        const relations = relationsBy<Target>((target, readRelated) => {
          const related = contextOf(target);
          return readRelated(related.reader, new TransactionRows(related, buffered).view());
        });
        const stillMatching: RowFilter = (given) => matchingWith(relations, layout, plan, given);
        const rows = await stillMatching(read);
        const count = await this.readyCount(rows);
        const changed = await task.visit(tx, present(rows.slice(0, count)), definition, stillMatching);
        // A transaction has room for more index entries, but such a commit holds up the shard's other writers.
        if (count > 1 && buffered.size.rowCount > TRANSACTION_KEYS_MAX) throw tooLarge('the batch has too many rows');
        const next = this.advanced(batch[count - 1], count, changed);
        if (progressKey !== undefined) tx.write([progressWrite(progressKey, next)]);
        return next;
      },
      { call: nextCall() },
    );
    if (progress === undefined) throw new Overtaken();
    const count = progress.visited - this.progress.visited;
    this.progress = progress;
    return count;
  }

  /** Returns the number of leading rows that the task can visit now. */
  private async readyCount(rows: readonly (Row | undefined)[]): Promise<number> {
    const { clock } = this.parts.context.waits;
    const startUs = clock.monotonicUs();
    const unready = await this.parts.task.prepare?.(present(rows));
    this.wasSlow = clock.monotonicUs() - startUs > SLOW_US;
    return unready === undefined ? rows.length : rows.indexOf(unready);
  }
}

function unlessExpired(rows: (Row | undefined)[], readTs: Timestamp): (Row | undefined)[] | undefined {
  return rows.some((row) => row?.deadline !== undefined && row.deadline <= readTs) ? undefined : rows;
}

function progressWrite(key: Buffer, progress: Progress): Write {
  return { key, value: Buffer.from(JSON.stringify(progress)) };
}
