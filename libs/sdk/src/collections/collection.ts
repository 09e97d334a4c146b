import { ALL_RECORDS, asDeclared, checkName, type Definition, EVERYTHING, type Fields } from '@synod/records';
import { pause, UNLIMITED } from '@synod/runtime';
import type {
  BuildOptions,
  BulkOptions,
  BulkProgress,
  CheckOptions,
  Collection,
  CollectionCheck,
  CollectionInfo,
  Query,
  RecordPage,
  RecordWatch,
} from '../api/collections';
import type { CallOptions } from '../api/options';
import { checkFunction } from '../arguments';
import { watchRecords } from './changes';
import { type Context, hasKind, warnOnce } from './context';
import { liveCounts, livePages } from './live';
import { begin, beginSteps, flagOf } from './options';
import { ScopedQuery } from './query';
import { ScopedRecords } from './records';
import { ownScope, transactionScope } from './scope';
import { deleteMany, updateMany } from './upkeep/bulk';
import { checkRecords } from './upkeep/check';
import { dropCollection, dropIndex } from './upkeep/definitions';
import { buildIndexes } from './upkeep/index-build';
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

  override find(first: unknown, second?: unknown): StoredQuery {
    return new StoredQuery(this.context, this.scope, first, second);
  }

  in(tx: unknown): ScopedRecords {
    return new ScopedRecords(this.context, transactionScope(this.context, tx));
  }

  watch(key?: unknown, options?: unknown): RecordWatch<Fields, string[]> {
    return watchRecords(this.context, key, options);
  }

  async migrate(change: unknown, options?: BulkOptions): Promise<BulkProgress> {
    checkFunction(change, 'the change');
    return updateMany(this.context, ALL_RECORDS, change, options);
  }

  async ready(options?: BuildOptions): Promise<void> {
    try {
      const nextCall = beginSteps(this.context, options, ['onProgress']);
      await this.context.outside.allowing(() => buildIndexes(this.context, nextCall, options));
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
    return dropIndex(this.context, (index) => index.name === name, beginSteps(this.context, options));
  }

  async drop(options?: CallOptions): Promise<void> {
    await dropCollection(this.context, beginSteps(this.context, options));
  }

  /** Builds the declared indexes, through any outage, until the client is closed or the signal aborts. */
  buildInBackground(options: BuildOptions): void {
    const { context } = this;
    const build = async (): Promise<void> => {
      for (;;) {
        try {
          return await buildIndexes(context, beginSteps(context, options, ['onProgress']), options);
        } catch (error) {
          if (context.calls.closed.aborted || options.signal?.aborted === true) return;
          if (!hasKind(error, 'unavailable', 'overloaded', 'outcome-unknown', 'conflict', 'expired')) throw error;
          await pause(context.waits, UNLIMITED, BUILD_RETRY_US);
        }
      }
    };
    this.background = build();
    this.background.catch((error: unknown) => context.warn(`the build of an index has failed: ${String(error)}`));
  }
}

export class StoredQuery extends ScopedQuery implements Query<Fields> {
  live(options?: CallOptions): AsyncIterable<RecordPage<Fields>> {
    return livePages(this.context, this.query, options);
  }

  liveCount(options?: CallOptions): AsyncIterable<number> {
    return liveCounts(this.context, this.query, options);
  }

  async updateMany(change: unknown, options?: BulkOptions): Promise<BulkProgress> {
    this.refuseEmpty();
    this.warnIfOpen();
    return updateMany(this.context, this.unsorted, change, options);
  }

  async deleteMany(options?: BulkOptions): Promise<BulkProgress> {
    this.refuseEmpty();
    if (this.query.condition === EVERYTHING && !flagOf(options, 'all'))
      throw this.context.layout.error(
        'invalid-argument',
        'the query selects all records; pass all: true to delete them',
      );
    this.warnIfOpen();
    return deleteMany(this.context, this.unsorted, options);
  }

  private warnIfOpen(): void {
    const openField = this.query.named?.openField;
    if (openField === undefined) return;
    const effect = 'so a bulk change has no limit on that side; leave the bound out if you mean that';
    warnOnce(this.context, `a bound of the field ${JSON.stringify(openField)} is undefined, ${effect}`);
  }
}

export function infoOf(name: string, { key, indexes, restoring }: Definition): CollectionInfo {
  return {
    name,
    key: [...key],
    indexes: indexes.map((index) => ({ ...asDeclared(index), state: index.state })),
    ...(restoring && { restoring }),
  };
}
