import { expires, type Expiry, type Row, TRANSACTION_KEYS_MAX } from '@synod/messages';
import {
  amountsOf,
  changeOf,
  checkKeepsKey,
  type Condition,
  conditionOf,
  describe,
  type Draft,
  EVERYTHING,
  type Fields,
  incremented,
  isPlain,
  matches,
  naming,
  type Place,
  recordOf,
  type Replacement,
} from '@synod/records';
import type { IndexDeclarations, RecordEntry, RecordReads } from '../api/collections';
import type { RecordWrites, VersionOptions } from '../api/record-writes';
import type { ExpiryOptions } from '../api/transactions';
import { checkBigint } from '../arguments';
import { expiryOf } from '../store/values';
import { type Context, warnOnce } from './context';
import { findOne } from './find-one';
import { begin, flagOf } from './options';
import { type Found, recordEntryOf, ScopedQuery } from './query';
import { childOf, isSame } from '../schema/paths';
import type { Scope } from './scope';
import { checkKeepsSums } from './writes/derive';
import { draftOf, draftsOf, updatedDraft } from './writes/draft';
import { putRecord } from './writes/put';
import type { Insert } from './writes/single-write';

type WriteOptions = ExpiryOptions & VersionOptions;

const INSERT_OPTIONS = ['ttlMs', 'expiresAt'];
const WRITE_OPTIONS = [...INSERT_OPTIONS, 'ifVersion'];
const UPDATE_OPTIONS = [...WRITE_OPTIONS, 'if'];

/** Implements the calls that a collection has both inside and outside a transaction. */
export class ScopedRecords<S extends Scope = Scope>
  implements RecordReads<Fields, string[], IndexDeclarations>, RecordWrites<Fields, string[], Fields>
{
  constructor(
    protected readonly context: Context,
    protected readonly scope: S,
  ) {}

  get(key: unknown, options?: object): Promise<Fields | undefined> {
    return this.read(key, options, recordOf);
  }

  getMany(keys: unknown, options?: object): Promise<(Fields | undefined)[]> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, ['lock']);
      const [given, lock] = [this.listOf(keys, 'keys'), flagOf(options, 'lock')];
      const rowKeys = given.map((key) => context.layout.keyAt(this.placeOf(key)));
      const rows = given.length === 0 ? [] : await scope.getMany(rowKeys, call, { lock });
      for (const [at, row] of rows.entries()) this.checkBesideKey(given[at], row);
      return rows.map((row) => row && recordOf(row));
    });
  }

  getEntry(key: unknown, options?: object): Promise<RecordEntry<Fields> | undefined> {
    return this.read(key, options, recordEntryOf);
  }

  findOne(values: unknown, options?: object): Promise<Fields | undefined> {
    return findOne(this.context, this.scope, values, options);
  }

  find(condition: unknown, options?: unknown): Found<ScopedQuery<S>> {
    return new ScopedQuery(this.context, this.scope, condition, options) as Found<ScopedQuery<S>>;
  }

  insert(record: unknown, options?: ExpiryOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const draft = await draftOf(context, record);
      await scope.insertMany([this.insertOf(draft, expiry)], call);
      return draft.record;
    });
  }

  insertMany(records: unknown, options?: ExpiryOptions): Promise<Fields[]> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const drafts = await draftsOf(context, this.listOf(records, 'records'));
      const edits = new Map<Place, Insert>();
      for (const draft of drafts) {
        if (edits.has(draft.place))
          throw context.layout.error('already-exists', `${this.nameOf(draft.place)} occurs twice`, {
            reason: 'record-exists',
            index: 'key',
          });
        edits.set(draft.place, this.insertOf(draft, expiry));
      }
      if (edits.size > 0) await scope.insertMany([...edits.values()], call);
      return drafts.map(({ record }) => record);
    });
  }

  put(record: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, WRITE_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const check = (place: Place, row: Row | undefined): void => this.checkVersion(place, row, options);
      return putRecord(context, { record, expiry, check }, (edit) => scope.edit(edit, call));
    });
  }

  update(key: unknown, given: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, UPDATE_OPTIONS);
      const [place, change, expiry] = [this.placeOf(key), changeOf(context, given), expiryIn(options)];
      const condition = this.conditionIn(options);
      const decide = async (row: Row | undefined): Promise<Replacement> => {
        this.checkExists(place, row);
        this.checkVersion(place, row, options);
        this.checkCondition(place, row, condition);
        this.checkBesideKey(key, row);
        const changed = this.returned(change.apply(recordOf(row)), 'an update');
        return {
          draft: await updatedDraft(context, row, changed),
          expiry: expiry ?? { deadline: row.deadline },
        };
      };
      return (await scope.edit({ place, decide }, call))?.draft?.record as Fields;
    });
  }

  upsert(key: unknown, change: unknown, options?: ExpiryOptions): Promise<Fields> {
    const { context, scope } = this;
    const { layout, declared } = context;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const [place, expiry] = [this.placeOf(key), expiryIn(options)];
      if (typeof change !== 'function')
        throw layout.error('invalid-argument', 'upsert takes a key, and a function that gets the record or undefined');
      const apply = change as (record: Fields | undefined) => unknown;
      const keyFields = Object.fromEntries(declared.key.map((field) => [field, (key as Fields)[field]]));
      const decide = async (row: Row | undefined): Promise<Replacement> => {
        this.checkBesideKey(key, row);
        const changed = this.returned(apply(row && recordOf(row)), 'an upsert');
        const given = isPlain(changed) ? { ...keyFields, ...changed } : changed;
        const draft = await (row ? updatedDraft(context, row, given) : draftOf(context, given));
        if (draft.place === place) return { draft, expiry: expiry ?? { deadline: row?.deadline } };
        throw layout.error(
          'invalid-argument',
          `an upsert of ${this.nameOf(place)} cannot store ${this.nameOf(draft.place)}`,
        );
      };
      return (await scope.edit({ place, decide }, call))?.draft?.record as Fields;
    });
  }

  increment(key: unknown, given: unknown, options?: object): Promise<Fields> {
    const { context, scope } = this;
    const { layout, declared } = context;
    return scope.run(async () => {
      const call = begin(context, options, ['if']);
      const [place, condition] = [this.placeOf(key), this.conditionIn(options)];
      const amounts = naming(layout.name, () => amountsOf(given));
      checkKeepsKey(layout, declared.key, amounts);
      const decide = (row: Row | undefined): { draft: Draft; expiry: Expiry } => {
        this.checkExists(place, row);
        this.checkCondition(place, row, condition);
        return { draft: incremented(layout, row, recordOf(row), amounts), expiry: { deadline: row.deadline } };
      };
      const decideAsUpdate = async (row: Row | undefined): Promise<Replacement> => {
        const { draft, expiry } = decide(row);
        const checked = await updatedDraft(context, row as Row, draft.record);
        checkKeepsSums(context, amounts, draft.record, checked.record);
        return { draft: checked, expiry };
      };
      // A leader can compute the sum, but it cannot run `derive`.
      const record =
        context.derive === undefined
          ? await scope.increment({ place, decide, amounts, condition }, call)
          : ((await scope.edit({ place, decide: decideAsUpdate }, call))?.draft?.record as Fields);
      const changed = Object.keys(amounts).flatMap((path) => [path, ...path.split('.', 1)]);
      this.warnBesideKey(key, () => record, changed);
      return record;
    });
  }

  delete(key: unknown, options?: VersionOptions): Promise<boolean> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, ['ifVersion', 'if']);
      const [place, condition] = [this.placeOf(key), this.conditionIn(options)];
      const decide = (row: Row | undefined): Replacement | undefined => {
        this.checkVersion(place, row, options);
        if (row === undefined) return undefined;
        this.checkCondition(place, row, condition);
        this.checkBesideKey(key, row);
        return { draft: undefined };
      };
      return (await this.scope.edit({ place, decide }, call)) !== undefined;
    });
  }

  private read<T>(key: unknown, options: object | undefined, convert: (row: Row) => T): Promise<T | undefined> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, ['lock']);
      const row = await scope.get(context.layout.keyAt(this.placeOf(key)), call, { lock: flagOf(options, 'lock') });
      this.checkBesideKey(key, row);
      return row && convert(row);
    });
  }

  private insertOf(draft: Draft, expiry: Expiry): Insert {
    const decide = (row: Row | undefined): Replacement => {
      if (row === undefined) return { draft, expiry };
      throw this.context.layout.error('already-exists', `${this.nameOf(draft.place)} exists`, {
        reason: 'record-exists',
        index: 'key',
      });
    };
    return { place: draft.place, isInsert: true, decide };
  }

  /** Checks an array, and returns a copy without holes. */
  private listOf(given: unknown, name: string): unknown[] {
    const { layout } = this.context;
    if (!Array.isArray(given))
      throw layout.error('invalid-argument', `the ${name} are ${describe(given)}: pass an array`);
    if (given.length <= TRANSACTION_KEYS_MAX) return [...(given as unknown[])];
    throw layout.error('invalid-argument', `the call has ${given.length} ${name}: at most ${TRANSACTION_KEYS_MAX}`);
  }

  /** Checks the result of the application's function. */
  private returned(record: unknown, call: string): unknown {
    if (record != null && typeof (record as Fields)['then'] !== 'function') return record;
    throw this.context.layout.error(
      'invalid-argument',
      `the function of ${call} must return the new record, and not a promise`,
    );
  }

  private conditionIn(options: object | undefined): Condition {
    const { layout } = this.context;
    if (options === undefined || !('if' in options)) return EVERYTHING;
    if (options.if !== undefined) return naming(layout.name, () => conditionOf(options.if));
    throw layout.error('invalid-argument', 'the option if is undefined: leave it out to write without a condition');
  }

  private checkExists(place: Place, row: Row | undefined): asserts row is Row {
    if (row === undefined)
      throw this.context.layout.error('not-found', `${this.nameOf(place)} does not exist`, {
        reason: 'record-not-found',
      });
  }

  private checkCondition(place: Place, row: Row, condition: Condition): void {
    if (condition !== EVERYTHING && !matches(condition, recordOf(row)))
      throw this.context.layout.error('failed-precondition', `${this.nameOf(place)} does not match the condition`, {
        reason: 'condition-failed',
      });
  }

  private checkVersion(place: Place, row: Row | undefined, { ifVersion }: VersionOptions = {}): void {
    if (ifVersion === undefined) return;
    checkBigint(ifVersion, 'ifVersion');
    if (row?.version !== ifVersion)
      throw this.context.layout.error(
        'failed-precondition',
        `${this.nameOf(place)} has changed since version ${ifVersion}`,
        { reason: 'version-mismatch' },
      );
  }

  private checkBesideKey(given: unknown, row: Row | undefined): void {
    if (row !== undefined) this.warnBesideKey(given, () => recordOf(row));
  }

  /** Warns if a key looks like a condition that the record does not meet, as in `delete({ id, owner })`. */
  private warnBesideKey(given: unknown, stored: () => Fields, changed: readonly string[] = []): void {
    const { key } = this.context.declared;
    const others = Object.keys(given as Fields).filter((field) => !key.includes(field) && !changed.includes(field));
    if (others.length === 0) return;
    const record = stored();
    const field = others.find((name) => !isSame((given as Fields)[name], childOf(record, name)));
    if (field === undefined) return;
    const rule = `only the key (${key.join(', ')}) selects a record, so guard a write with the option if`;
    warnOnce(
      this.context,
      `the field ${JSON.stringify(field)} differs from the stored record, and is ignored; ${rule}`,
    );
  }

  private placeOf(key: unknown): Place {
    return this.context.layout.recordPlace(this.context.declared.key, key);
  }

  private nameOf(place: Place): string {
    return `the record ${this.context.layout.keyText(this.context.declared.key, place)}`;
  }
}

/** Returns undefined if the options say nothing about the deadline. */
function expiryIn({ ttlMs, expiresAt }: ExpiryOptions = {}): Expiry | undefined {
  if (ttlMs === Infinity && expiresAt === undefined) return {};
  const expiry = expiryOf({ ttlMs, expiresAt });
  return expires(expiry) ? expiry : undefined;
}
