import {
  ALL_RECORDS,
  checkName,
  type Definition,
  type Fields,
  infoOf,
  type PartKind,
  withoutRelations,
} from '@synod/records';
import { pause, UNLIMITED } from '@synod/runtime';
import type { BulkOptions, BulkProgress, DryRunOptions, UpdateManyOptions } from '../api/bulk-work';
import type { CheckOptions, Collection, CollectionCheck, RecordWatch } from '../api/collections';
import type { BuildOptions, CollectionInfo } from '../api/declarations';
import type { Query, QueryWrites, RecordEntry, RecordPage } from '../api/query-results';
import type { DryRun } from '../api/dry-runs';
import type { CallOptions } from '../api/options';
import { checkFunction } from '../arguments';
import { watchRecords } from './changes';
import { type Context, hasKind } from './context';
import { liveCounts, livePages, liveTexts, type ReadBudget } from './live';
import { begin, beginSteps } from './options';
import { type Found, recordEntryOf, ScopedQuery } from './query';
import { ScopedRecords } from './records';
import { CONTEXT } from './relations/target';
import { ownScope, type TransactionScope, transactionScope } from './scope';
import { deleteMany, updateMany } from './upkeep/bulk';
import { BulkIds } from './upkeep/bulk-ids';
import { checkRecords } from './upkeep/check';
import { dropCollection, removePart } from './upkeep/drops';
import { buildDeclared } from './upkeep/rule-build';
import { BulkInserts, type InsertTask, type NewRecord } from './writes/bulk-inserts';
import { deleteMatches, updateMatches } from './writes/edit-matches';
import { newestRow } from './writes/single-write';

const BUILD_RETRY_US = 1_000_000;

/** Implements `Collection`. */
export class StoredCollection extends ScopedRecords implements Collection {
  readonly name: string;
  /** Build that no caller awaits. */
  private background: Promise<void> | undefined;

  constructor(context: Context) {
    super(context, ownScope(context));
    this.name = context.layout.name;
  }

  get keyFields(): readonly string[] {
    return this.context.declared.key;
  }

  /** Runs a check on the known definition, and on each other one before this handle works by it. */
  guardDefinitions(check: (definition: Definition) => void): void {
    this.context.reader.alsoAccept(check);
  }

  /** Runs a check on the number and the size of the joining values, whenever this handle's records lead a `has`. */
  guardLeads(check: (valueCount: number, bytes: number) => void): void {
    this.context.reader.admitLead = check;
  }

  /** Runs `getEntry` for a server, which may refuse the record's size before it is parsed. */
  admittedEntry(
    key: unknown,
    options: CallOptions,
    admit: (bytes: number) => void,
  ): Promise<RecordEntry<Fields> | undefined> {
    return this.read(key, options, recordEntryOf, admit);
  }

  /** Returns a writer for an import. */
  bulkInserts<Item extends NewRecord>(task: InsertTask<Item>): BulkInserts<Item> {
    return new BulkInserts(this.context, task);
  }

  [CONTEXT](): Context {
    return this.context;
  }

  override find(condition: unknown, options?: unknown): Found<StoredQuery> {
    return new StoredQuery(this.context, this.scope, condition, options) as Found<StoredQuery>;
  }

  in(tx: unknown): TransactionRecords {
    return new TransactionRecords(this.context, transactionScope(this.context, tx));
  }

  watch(key?: unknown, options?: unknown): RecordWatch<Fields, string[]> {
    return watchRecords(this.context, key, options);
  }

  migrate<Old>(change: unknown, options: DryRunOptions): Promise<DryRun<Old, Fields>>;
  migrate(change: unknown, options?: BulkOptions): Promise<BulkProgress>;
  async migrate(change: unknown, options?: BulkOptions): Promise<BulkProgress> {
    checkFunction(change, 'the change');
    return updateMany(this.context, withoutRelations(ALL_RECORDS), change, options);
  }

  async ready(options?: BuildOptions): Promise<void> {
    try {
      const nextCall = beginSteps(this.context, options, ['onProgress']);
      await this.context.outside.allowing(() => buildDeclared(this.context, nextCall, options));
    } catch (error) {
      // If the build in the background has dropped the index, its error names the reason.
      if (hasKind(error, 'failed-precondition')) await this.background;
      throw error;
    }
  }

  async describe(options?: CallOptions): Promise<CollectionInfo> {
    const { context } = this;
    const row = await newestRow(context, context.layout.prefix, begin(context, options));
    return infoOf(this.name, context.reader.definitionIn(row));
  }

  async check(options?: CheckOptions): Promise<CollectionCheck> {
    return checkRecords(this.context, options);
  }

  async dropIndex(name: string, options?: CallOptions): Promise<boolean> {
    checkName(name, 'an index');
    if (name === 'key') throw this.context.layout.error('invalid-argument', 'the index key cannot be dropped');
    return this.dropPart('index', name, options);
  }

  async dropCheck(name: string, options?: CallOptions): Promise<boolean> {
    checkName(name, 'a check');
    return this.dropPart('check', name, options);
  }

  async dropReference(name: string, options?: CallOptions): Promise<boolean> {
    checkName(name, 'a reference');
    return this.dropPart('reference', name, options);
  }

  private dropPart(kind: PartKind, name: string, options: CallOptions | undefined): Promise<boolean> {
    const matches = (part: { readonly name: string }): boolean => part.name === name;
    return removePart(this.context, { kind, matches, cause: 'dropped' }, beginSteps(this.context, options));
  }

  async drop(options?: CallOptions): Promise<void> {
    await dropCollection(this.context, beginSteps(this.context, options));
  }

  /** Builds the declared indexes and rules, through any outage, until the client is closed or the signal aborts. */
  buildInBackground(options: BuildOptions): void {
    const { context } = this;
    const build = async (): Promise<void> => {
      for (;;) {
        try {
          return await buildDeclared(context, beginSteps(context, options, ['onProgress']), options);
        } catch (error) {
          if (context.calls.closed.aborted || options.signal?.aborted === true) return;
          if (!hasKind(error, 'unavailable', 'overloaded', 'outcome-unknown', 'conflict', 'expired')) throw error;
          await pause(context.waits, UNLIMITED, BUILD_RETRY_US);
        }
      }
    };
    this.background = build();
    this.background.catch((error: unknown) =>
      context.warn('index-unbuilt', `the build of an index or a rule has failed: ${String(error)}`),
    );
  }
}

export class StoredQuery extends ScopedQuery implements Query<Fields> {
  live(options?: CallOptions): AsyncIterable<RecordPage<Fields>> {
    return livePages(this.context, this.selection, options);
  }

  liveCount(options?: CallOptions): AsyncIterable<number> {
    return liveCounts(this.context, this.selection, options);
  }

  updateMany(change: unknown, options: DryRunOptions): Promise<DryRun>;
  updateMany(change: unknown, options?: BulkOptions): Promise<BulkProgress>;
  async updateMany(change: unknown, options?: BulkOptions): Promise<BulkProgress> {
    this.checkBulk();
    return updateMany(this.context, this.matching, change, options);
  }

  async deleteMany(options?: BulkOptions): Promise<BulkProgress> {
    this.checkBulk();
    this.refuseAll(options);
    return deleteMany(this.context, this.matching, options);
  }

  // The remaining calls are for a server that acts for others.

  liveTexts(options: CallOptions, bytesMax: number, budget: ReadBudget): AsyncIterable<RecordPage<string>> {
    return liveTexts(this.context, this.selection, options, bytesMax, budget);
  }

  boundedLiveCount(options: CallOptions, budget: ReadBudget): AsyncIterable<number> {
    return liveCounts(this.context, this.selection, options, budget);
  }

  /** Runs `updateMany`, but leaves nothing of the change in the client, which all callers share. */
  updateForOthers(fields: Fields, options: UpdateManyOptions): Promise<BulkProgress | DryRun> {
    return updateMany({ ...this.context, bulkIds: new BulkIds() }, this.matching, fields, options);
  }

  /** Runs `deleteMany` with a check in each transaction. */
  deleteForOthers(options: BulkOptions, guard: Parameters<typeof deleteMany>[3]): Promise<BulkProgress> {
    return deleteMany(this.context, this.matching, options, guard);
  }
}

class TransactionRecords extends ScopedRecords<TransactionScope> {
  override find(condition: unknown, options?: unknown): Found<TransactionQuery> {
    return new TransactionQuery(this.context, this.scope, condition, options) as Found<TransactionQuery>;
  }
}

class TransactionQuery extends ScopedQuery<TransactionScope> implements QueryWrites<Fields> {
  updateMany(change: unknown, options?: object): Promise<BulkProgress> {
    const { context, scope } = this;
    return scope.run(() => {
      this.checkBulk();
      return updateMatches(context, scope, this.matching, change, begin(context, options));
    });
  }

  deleteMany(options?: object): Promise<BulkProgress> {
    const { context, scope } = this;
    return scope.run(() => {
      this.checkBulk();
      this.refuseAll(options);
      return deleteMatches(context, scope, this.matching, begin(context, options, ['all']));
    });
  }
}
