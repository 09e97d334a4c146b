import { expires, type Expiry, type Row, TRANSACTION_KEYS_MAX } from '@synod/messages';
import {
  amountsOf,
  changeOf,
  checkKeepsKey,
  type Condition,
  conditionOf,
  conjunction,
  describe,
  type Draft,
  type Edit,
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
import { type Call, conceal, SynodError } from '@synod/runtime';
import type { RecordReads } from '../api/collections';
import type { RecordEntry } from '../api/query-results';
import type { IndexDeclarations } from '../api/declarations';
import type { RecordWrites, VersionOptions } from '../api/record-writes';
import type { ExpiryOptions } from '../api/transactions';
import { checkBigint } from '../arguments';
import { expiryOf } from '../store/values';
import { type Context, hasKind } from './context';
import { findOne } from './find-one';
import { KeySelector } from './key-selector';
import { begin, flagOf } from './options';
import { type Found, recordEntryOf, ScopedQuery } from './query';
import { checksRecords } from './record-type';
import { refuseIncluded } from './relations/included';
import { fitCondition, fitting, seemsToFit } from './schema-fit';
import type { Scope } from './scope';
import { checkKeepsSums } from './writes/derive';
import { argumentOf, draftOf, draftsOf, updatedDraft } from './writes/draft';
import { checkIsWhole } from './writes/erasures';
import { handedOut } from './writes/originals';
import { putRecord } from './writes/put';
import type { Insert } from './writes/single-write';
import { refuseSelected } from './writes/selected-writes';

type WriteOptions = ExpiryOptions & VersionOptions;
type Convert<T> = (row: Row, record: Fields) => T;

/** Number of gets that read the definition beside their record after a miss, so that a further miss takes no second round trip. */
const CONFIRMING_GETS = 8;
const INSERT_OPTIONS = ['ttlMs', 'expiresAt'];
const WRITE_OPTIONS = [...INSERT_OPTIONS, 'ifVersion'];
const UPDATE_OPTIONS = [...WRITE_OPTIONS, 'if'];

/** Implements the calls that a collection has both inside and outside a transaction. */
export class ScopedRecords<S extends Scope = Scope>
  implements RecordReads<Fields, string[], IndexDeclarations>, RecordWrites<Fields, string[], Fields>
{
  static {
    conceal(this, 'Collection');
  }

  /** Number of further gets that confirm the key beside their read, because a recent one has missed. */
  private confirmingGets = 0;

  constructor(
    protected readonly context: Context,
    protected readonly scope: S,
  ) {}

  get(key: unknown, options?: object): Promise<Fields | undefined> {
    return this.read(key, options, (_row, record) => record);
  }

  getMany(keys: unknown, options?: object): Promise<(Fields | undefined)[]> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, ['lock']);
      const selectors = this.listOf(keys, 'keys').map((key) => new KeySelector(context, key));
      const lock = flagOf(options, 'lock');
      const rowKeys = selectors.map(({ place }) => context.layout.keyAt(place));
      const rows = rowKeys.length === 0 ? [] : await scope.getMany(rowKeys, call, { lock });
      if (rows.includes(undefined)) await this.confirmKey(call);
      return this.selected(selectors, rows, call, (_row, record) => record);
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
      refuseIncluded(context, record);
      const draft = await draftOf(context, record);
      context.included.refuseCopy(context, record, draft.place, undefined);
      if (expiry.deadline !== undefined) await scope.checkDeadline(expiry.deadline, call);
      await scope.insertMany([this.insertOf(draft, expiry)], call);
      return draft.record;
    });
  }

  insertMany(records: unknown, options?: ExpiryOptions): Promise<Fields[]> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const given = this.listOf(records, 'records');
      for (const record of given) refuseIncluded(context, record);
      const drafts = await draftsOf(context, given);
      const edits = new Map<Place, Insert>();
      for (const [at, draft] of drafts.entries()) {
        context.included.refuseCopy(context, given[at], draft.place, undefined);
        if (edits.has(draft.place))
          throw context.layout.error('already-exists', `${this.nameOf(draft.place)} occurs twice`, {
            reason: 'record-exists',
            index: 'key',
          });
        edits.set(draft.place, this.insertOf(draft, expiry));
      }
      if (expiry.deadline !== undefined) await scope.checkDeadline(expiry.deadline, call);
      if (edits.size > 0) await scope.insertMany([...edits.values()], call);
      return drafts.map(({ record }) => record);
    });
  }

  put(record: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, WRITE_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const version = this.versionIn(options);
      refuseIncluded(context, record);
      const check = (place: Place, row: Row | undefined, draft?: Draft): void => {
        this.checkVersion(place, row, version);
        context.included.refuseCopy(context, record, place, row);
        if (draft !== undefined) refuseSelected(context, 'put', record, row, draft);
      };
      return putRecord(context, { record, expiry, check }, (edit) => this.edit(edit, expiry, call));
    });
  }

  update(key: unknown, given: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, UPDATE_OPTIONS);
      const [selector, change, expiry] = [new KeySelector(context, key), changeOf(context, given), expiryIn(options)];
      const [{ place }, condition, version] = [selector, this.conditionIn(options), this.versionIn(options)];
      refuseIncluded(context, given);
      // Only a whole record can be the copy of a result.
      const isWhole = !isPlain(given) || context.declared.key.every((field) => given[field] !== undefined);
      const decide = async (row: Row | undefined): Promise<Replacement> => {
        this.checkExists(place, row);
        this.checkBesideKey(selector, row);
        this.checkVersion(place, row, version);
        this.checkCondition(selector, row, condition);
        const argument = isPlain(given) ? recordOf(row) : await argumentOf(context, row);
        const changed = this.returned(change.apply(argument), 'an update');
        refuseIncluded(context, changed);
        if (isWhole) context.included.refuseCopy(context, changed, place, row);
        const draft = await updatedDraft(context, row, changed);
        refuseSelected(context, 'function', changed, row, draft);
        return { draft, expiry: expiry ?? { deadline: row.deadline } };
      };
      const edit = { place, decide: this.fitted(selector, condition, call, decide) };
      try {
        return (await this.edit(edit, expiry, call))?.draft?.record as Fields;
      } catch (error) {
        return this.refuse(error, call);
      }
    });
  }

  upsert(key: unknown, change: unknown, options?: ExpiryOptions): Promise<Fields> {
    const { context, scope } = this;
    const { layout, declared } = context;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const [selector, expiry] = [new KeySelector(context, key), expiryIn(options)];
      const { place } = selector;
      if (typeof change !== 'function')
        throw layout.error('invalid-argument', 'upsert takes a key, and a function that gets the record or undefined');
      const apply = change as (record: Fields | undefined) => unknown;
      const keyFields = Object.fromEntries(declared.key.map((field) => [field, (key as Fields)[field]]));
      const decide = async (row: Row | undefined): Promise<Replacement> => {
        if (row !== undefined) this.checkBesideKey(selector, row);
        const changed = this.returned(apply(row && (await argumentOf(context, row))), 'an upsert');
        refuseIncluded(context, changed);
        context.included.refuseCopy(context, changed, place, row);
        const given = isPlain(changed) ? { ...keyFields, ...changed } : changed;
        const draft = await (row ? updatedDraft(context, row, given) : draftOf(context, given));
        refuseSelected(context, 'function', changed, row, draft);
        if (row === undefined) this.checkAdded(selector, draft);
        else if (isPlain(changed) && declared.key.some((field) => changed[field] === undefined))
          checkIsWhole(context, recordOf(row), changed, draft);
        if (draft.place === place) return { draft, expiry: expiry ?? { deadline: row?.deadline } };
        throw layout.error(
          'invalid-argument',
          `an upsert of ${this.nameOf(place)} cannot store ${this.nameOf(draft.place)}`,
        );
      };
      const edit = { place, decide: this.fitted(selector, EVERYTHING, call, decide) };
      try {
        return (await this.edit(edit, expiry, call))?.draft?.record as Fields;
      } catch (error) {
        return this.refuse(error, call);
      }
    });
  }

  increment(key: unknown, given: unknown, options?: object): Promise<Fields> {
    const { context, scope } = this;
    const { layout, declared } = context;
    return scope.run(async () => {
      const call = begin(context, options, ['if']);
      const selector = new KeySelector(context, key);
      const [{ place }, condition] = [selector, this.conditionIn(options)];
      const amounts = naming(layout.name, () => amountsOf(given));
      checkKeepsKey(layout, declared.key, amounts);
      const decide = (row: Row | undefined): { draft: Draft; expiry: Expiry } => {
        this.checkExists(place, row);
        this.checkBesideKey(selector, row);
        this.checkCondition(selector, row, condition);
        return { draft: incremented(layout, row, recordOf(row), amounts), expiry: { deadline: row.deadline } };
      };
      const decideAsUpdate = async (row: Row | undefined): Promise<Replacement> => {
        const { draft, expiry } = decide(row);
        const checked = await updatedDraft(context, row as Row, draft.record);
        checkKeepsSums(context, amounts, draft.record, checked.record);
        return { draft: checked, expiry };
      };
      // A leader can compute the sum, but it can neither run the application's code nor compare whole objects.
      const isChecked = context.derive !== undefined || checksRecords(context.schema);
      const beside = selector.asCondition();
      const fit = (): void => {
        selector.fit({});
        fitCondition(context, condition);
      };
      try {
        if (!isChecked && beside !== undefined && seemsToFit(fit)) {
          const both = selector.isBare ? condition : conjunction([beside, condition]);
          return await scope.increment({ place, decide, amounts, condition: both }, call);
        }
        const edit = { place, decide: this.fitted(selector, condition, call, isChecked ? decideAsUpdate : decide) };
        return (await scope.edit(edit, call))?.draft?.record as Fields;
      } catch (error) {
        return this.refuse(error, call);
      }
    });
  }

  delete(key: unknown, options?: VersionOptions): Promise<boolean> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, ['ifVersion', 'if']);
      const selector = new KeySelector(this.context, key);
      const [{ place }, condition, version] = [selector, this.conditionIn(options), this.versionIn(options)];
      const decide = (row: Row | undefined): Replacement | undefined => {
        this.checkVersion(place, row, version);
        if (row === undefined) return undefined;
        this.checkBesideKey(selector, row);
        this.checkCondition(selector, row, condition);
        return { draft: undefined };
      };
      const edit = { place, decide: this.fitted(selector, condition, call, decide) };
      try {
        if ((await this.scope.edit(edit, call)) !== undefined) return true;
      } catch (error) {
        return this.refuse(error, call);
      }
      await this.confirmKey(call);
      await fitting([this.context], call, () => selector.checkMiss());
      return false;
    });
  }

  protected read<T>(
    key: unknown,
    options: object | undefined,
    convert: Convert<T>,
    admit?: (bytes: number) => void,
  ): Promise<T | undefined> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, ['lock']);
      const selector = new KeySelector(context, key);
      const reading = scope.get(context.layout.keyAt(selector.place), call, { lock: flagOf(options, 'lock') });
      const isConfirmed = this.confirmingGets > 0;
      const row = isConfirmed ? (await Promise.all([reading, this.confirmKey(call)]))[0] : await reading;
      admit?.(row?.value.length ?? 0);
      this.confirmingGets = row === undefined ? CONFIRMING_GETS : Math.max(0, this.confirmingGets - 1);
      if (row === undefined && !isConfirmed) await this.confirmKey(call);
      return (await this.selected([selector], [row], call, convert))[0];
    });
  }

  /** Converts each row, unless it is missing or does not match the fields beside its key. */
  private async selected<T>(
    selectors: readonly KeySelector[],
    rows: readonly (Row | undefined)[],
    call: Call,
    convert: Convert<T>,
  ): Promise<(T | undefined)[]> {
    const { context } = this;
    const records = rows.map((row) => row && handedOut(context, row));
    if (records.some((record, at) => record !== undefined && selectors[at]?.isKeyOf(record) === false))
      await this.confirmKey(call);
    await fitting([context], call, () => {
      for (const [at, selector] of selectors.entries()) {
        selector.fit(records[at]);
        if (records[at] === undefined) selector.checkMiss();
      }
    });
    return selectors.map((selector, at) => {
      const [row, record] = [rows[at], records[at]];
      if (row === undefined || record === undefined) return undefined;
      return selector.isBare || selector.mismatchIn(record) === undefined ? convert(row, record) : undefined;
    });
  }

  /**
   * Throws if the collection was dropped, and has returned with another key. A call that writes nothing has read no definition, so it may
   * have looked in the wrong place. A record that has the given key needs no such check.
   */
  private async confirmKey(call: Call): Promise<void> {
    const { layout, reader } = this.context;
    const row = await this.scope.get(layout.prefix, call, { lock: false });
    try {
      if (row !== undefined) reader.definitionIn(row);
    } catch (error) {
      // A dropped collection has no records.
      if (!hasKind(error, 'not-found')) throw error;
    }
  }

  /** Throws the error of a write. If the record is missing, the wrong key may be the real error. */
  private async refuse(error: unknown, call: Call): Promise<never> {
    if (error instanceof SynodError && error.details.reason === 'record-not-found') await this.confirmKey(call);
    throw error;
  }

  /** Returns a decision that first checks the conditions of its call by the shape. It does so in the turn of the write, as it may wait. */
  private fitted(selector: KeySelector, condition: Condition, call: Call, decide: Edit['decide']): Edit['decide'] {
    const { context } = this;
    if (selector.isBare && condition === EVERYTHING) return decide;
    return (row) => {
      const check = (): void => {
        selector.fit(selector.isBare ? undefined : row && recordOf(row));
        fitCondition(context, condition);
      };
      return fitting([context], call, check)?.then(() => decide(row)) ?? decide(row);
    };
  }

  /** @param expiry expiry that the caller has passed */
  private edit(edit: Edit, expiry: Expiry | undefined, call: Call): Promise<Replacement | undefined> {
    const { scope } = this;
    const deadline = expiry?.deadline;
    if (deadline === undefined) return scope.edit(edit, call);
    // The check may wait for a timestamp. It does so in the turn of the write, so that no later write of the record overtakes this one.
    const decide: Edit['decide'] = (...args) =>
      scope.checkDeadline(deadline, call)?.then(() => edit.decide(...args)) ?? edit.decide(...args);
    return scope.edit({ ...edit, decide }, call);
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
    const problem =
      record == null
        ? `has returned ${String(record)}: end it with a return of the new record`
        : 'has returned a promise: do asynchronous work before the call, and return the new record';
    throw this.context.layout.error('invalid-argument', `the function of ${call} ${problem}`);
  }

  private conditionIn(options: object | undefined): Condition {
    const { layout } = this.context;
    if (options === undefined || !('if' in options)) return EVERYTHING;
    if (options.if !== undefined) return naming(layout.name, () => conditionOf(options.if));
    throw layout.error('invalid-argument', 'the option if is undefined: leave it out to write without a condition');
  }

  private versionIn(options: VersionOptions | undefined): bigint | undefined {
    if (options === undefined || !('ifVersion' in options)) return undefined;
    const version: unknown = options.ifVersion;
    if (version === undefined)
      throw this.context.layout.error(
        'invalid-argument',
        'the option ifVersion is undefined: leave it out to write without a condition, or use insert for a new record',
      );
    checkBigint(version, 'ifVersion');
    return version;
  }

  private checkExists(place: Place, row: Row | undefined): asserts row is Row {
    if (row === undefined)
      throw this.context.layout.error('not-found', `${this.nameOf(place)} does not exist`, {
        reason: 'record-not-found',
      });
  }

  private checkCondition(selector: KeySelector, row: Row, condition: Condition): void {
    if (condition === EVERYTHING || matches(condition, recordOf(row))) return;
    this.checkOwnKey(selector, row);
    throw this.context.layout.error(
      'failed-precondition',
      `${this.nameOf(selector.place)} does not match the condition`,
      {
        reason: 'condition-failed',
      },
    );
  }

  /** Counts a record as missing if it has taken the place under another key of the collection. */
  private checkOwnKey(selector: KeySelector, row: Row): void {
    this.checkExists(selector.place, selector.isKeyOf(recordOf(row)) ? row : undefined);
  }

  private checkVersion(place: Place, row: Row | undefined, ifVersion: bigint | undefined): void {
    if (ifVersion !== undefined && row?.version !== ifVersion)
      throw this.context.layout.error(
        'failed-precondition',
        `${this.nameOf(place)} has changed since version ${ifVersion}`,
        { reason: 'version-mismatch' },
      );
  }

  private checkBesideKey(selector: KeySelector, row: Row): void {
    const field = selector.isBare ? undefined : selector.mismatchIn(recordOf(row));
    if (field === undefined) return;
    this.checkOwnKey(selector, row);
    const { layout, declared } = this.context;
    const rule = `a field beside the key is a condition, so pass only ${declared.key.join(', ')} to write without one`;
    throw layout.error(
      'failed-precondition',
      `${this.nameOf(selector.place)} does not match the field ${JSON.stringify(field)}; ${rule}`,
      { reason: 'condition-failed', field },
    );
  }

  /** Refuses an upsert that would add a record without the owner that its key names. */
  private checkAdded(selector: KeySelector, { record }: Draft): void {
    const field = selector.lackIn(record);
    if (field === undefined) return;
    throw this.context.layout.error(
      'invalid-argument',
      `the new record lacks the field ${JSON.stringify(field)} that stands beside the key: let the upsert set it`,
      { field },
    );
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
