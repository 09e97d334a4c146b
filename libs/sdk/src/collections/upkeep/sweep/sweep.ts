import type { Row } from '@synod/messages';
import {
  ALL_RECORDS,
  conditionText,
  continuedPlan,
  type Definition,
  Execution,
  hasFilter,
  keepsPositions,
  type Plan,
  planOf,
  rehearse,
  relatedText,
  storedRangeOf,
  withEitherSide,
  withoutGaps,
} from '@synod/records';
import { type Call, crc32, pause } from '@synod/runtime';
import { BATCH, SnapshotView } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BulkProgress } from '../../../api/bulk-work';
import { isSame } from '../../../schema/paths';
import { type Context, hasKind, warnOf } from '../../context';
import { relationsIn } from '../../relations/target';
import { newestRow } from '../../writes/single-write';
import { Batches } from './batches';
import { Forecast } from './forecast';
import { SameCollection } from './same-collection';
import { type Counts, matchingWith, present, type Progress, progressIn, type SweepTask } from './task';

/** Goes through the records of a plan in a snapshot. Returns undefined if another process has advanced the progress. */
type Walk = (view: SnapshotView, plan: Plan, start: Progress, age: 'old' | 'new') => Promise<Progress | undefined>;

/** Time without stored progress after which a process takes the work over from another. */
const TAKEOVER_US = 1_000_000;

/**
 * Visits the records of a query. A snapshot lists them. Each batch checks the versions of its records, so it overwrites no newer write,
 * and stores the progress, so it takes effect once (invariant `migrated-once`). This class finds where to begin; `Batches` does the work.
 * Source: the online indexer in Chrysafis et al., "FoundationDB Record Layer", SIGMOD 2019.
 */
export class Sweep {
  private readonly progressKey: Buffer | undefined;
  private readonly forecast: Forecast;
  private readonly collection: SameCollection;

  constructor(
    private readonly context: Context,
    private readonly task: SweepTask,
    private readonly nextCall: () => Call,
  ) {
    this.progressKey = task.progressAt === undefined ? undefined : context.layout.keyAt(task.progressAt);
    this.forecast = new Forecast(context.waits.clock);
    this.collection = new SameCollection(context, nextCall);
  }

  async run(): Promise<BulkProgress> {
    const first = await this.load();
    for (let stored = first; ; stored = await this.follow()) {
      const end = await this.resume(stored, (...from) => this.walk(...from));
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
      const execution = new Execution({ view, layout, relations: relationsIn(view) }, plan, {
        output: 'keys',
        reverse: false,
        after: start.after,
      });
      while (execution.goesOn()) {
        const keys = (await execution.next(BATCH.records)).map(({ row }) => row.key);
        await look(present(await matchingWith(relationsIn(now), layout, plan, await now.read(keys))));
      }
      return start;
    };
    const stored = await this.load();
    const end = await this.resume(stored, list, 0);
    if (end === undefined) throw this.cannotContinue(stored as Progress);
    return end.done;
  }

  report({ visited, changed }: Counts): void {
    this.task.onCounts?.({ visited, changed });
    this.task.onProgress?.({ visited, changed, ...this.forecast.at(visited) });
  }

  /**
   * Returns undefined if another process has advanced the progress.
   * @param visited number at which the reports begin
   */
  private async resume(
    stored: Progress | undefined,
    walk: Walk,
    visited = stored?.visited ?? 0,
  ): Promise<Progress | undefined> {
    const { store, layout } = this.context;
    const nowTs = await store.timestamps.nextFor(this.nextCall());
    const now = new SnapshotView(store.reader, nowTs, this.nextCall);
    const [definitionRow] = await now.read([layout.prefix]);
    const planned = this.planFor(await this.collection.definitionIn(definitionRow), stored);
    const best = stored === undefined ? await this.rehearsed(now, planned) : planned;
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
    const plan = continuedPlan(
      layout,
      { ...best, query: { ...best.query, scan: true, select: undefined } },
      progress.choice ?? choice,
    );
    if (plan === undefined)
      throw layout.error('failed-precondition', 'the index by which this id has begun was dropped; choose a new id');
    const readsKeyOnly = plan.sources.length === 1 && plan.sources[0]?.index === undefined;
    const needsFirst = stored !== undefined && this.task.visitsOnce === true && !readsKeyOnly;
    const firstTs = BigInt(progress.readTs);
    const hasFirst = needsFirst && firstTs <= nowTs && (await this.isFirstSnapshot(firstTs));
    // With a value for each field, the records sort by key, so none can have moved ahead.
    if (needsFirst && !hasFirst && !keepsPositions(plan)) throw this.cannotContinue(progress);
    const readTs = hasFirst ? firstTs : nowTs;
    try {
      const view = new SnapshotView(store.reader, readTs, this.nextCall);
      const work = (): ReturnType<Walk> => walk(view, plan, progress, hasFirst ? 'old' : 'new');
      // The count of a scan with a filter would read all records once more.
      const isCounted =
        this.task.onProgress !== undefined &&
        !(best.query.scan && (plan.sources.some(hasFilter) || plan.query.related !== undefined));
      return await store.holds.during(readTs, () =>
        isCounted
          ? this.forecast.during({ view, layout, relations: relationsIn(view) }, plan, { ...progress, visited }, work)
          : work(),
      );
    } catch (error) {
      // The next round finds that the snapshot has gone.
      if (hasKind(error, 'expired') && hasFirst && !(await this.isFirstSnapshot(firstTs))) return undefined;
      throw error;
    }
  }

  /** Old data: work that release 0.5.0 has begun goes on with its stricter search. */
  private planFor(definition: Definition, stored: Progress | undefined): Plan {
    const { query } = this.task;
    const best = planOf(this.context.layout, definition, query);
    if (stored === undefined || stored.query === this.checksumOf(best, stored)) return best;
    return planOf(this.context.layout, definition, { ...query, condition: withoutGaps(query.condition) });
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
      return this.task.query === ALL_RECORDS
        ? undefined
        : checksum(conditionText(plan.query.condition) + relatedText(plan.query, conditionText));
    const range = storedRangeOf(plan);
    return range && checksum(range.start, range.end);
  }

  /** Runs a query once in advance, so that a missing index or an unclear path fails the work before its first change. Returns the plan that has worked. */
  private rehearsed(view: SnapshotView, plan: Plan): Promise<Plan> {
    const { context } = this;
    const scope = {
      view,
      layout: context.layout,
      relations: relationsIn(view),
      warn: warnOf(context, context.layout.name),
    };
    const tryOut = withEitherSide((within, tried) => rehearse(within, tried).then(() => tried));
    return context.store.holds.during(view.readTs, () => tryOut(scope, plan));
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

  private walk(...[view, plan, start, age]: Parameters<Walk>): ReturnType<Walk> {
    const { context, task, nextCall, progressKey, collection } = this;
    const report = (progress: Counts): void => this.report(progress);
    const parts = { context, task, plan, nextCall, progressKey, collection, report };
    return new Batches(parts, start, age === 'new' ? 'listed' : 'present').run(view);
  }

  /** Waits while another process advances the work, and returns its last progress. */
  private async follow(): Promise<Progress | undefined> {
    const { context } = this;
    for (let seen: Progress | undefined; ;) {
      const stored = await this.load();
      if (stored === undefined || stored.done || stored.after === seen?.after) return stored;
      seen = stored;
      this.report(stored);
      await pause(context.waits, this.nextCall(), TAKEOVER_US);
      // The store keeps the history of the definition only for the retention time.
      await this.collection.definitionIn(await newestRow(context, context.layout.prefix, this.nextCall()));
    }
  }

  private async load(): Promise<Progress | undefined> {
    return this.progressKey && progressIn(await newestRow(this.context, this.progressKey, this.nextCall()));
  }
}
