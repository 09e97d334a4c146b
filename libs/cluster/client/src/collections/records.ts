import { expires, type Expiry, type Row } from '@synod/messages';
import { changeOf, type Fields, type Place, recordOf, type Replacement } from '@synod/records';
import type { IndexDeclarations, RecordEntry, RecordQuery, RecordReads } from '../api/collections';
import type { RecordWrites, VersionOptions } from '../api/record-writes';
import type { ExpiryOptions } from '../api/transactions';
import { checkBigint } from '../arguments';
import { expiryOf } from '../store/values';
import { type Context, warnOnce } from './context';
import { findOne } from './find-one';
import { begin, flagOf } from './options';
import { recordEntryOf, ScopedQuery } from './query';
import { childOf, isSame } from './schema/paths';
import type { Scope } from './scope';
import { draftOf, updatedDraft } from './writes/draft';

type WriteOptions = ExpiryOptions & VersionOptions;

const INSERT_OPTIONS = ['ttlMs', 'expiresAt'];
const WRITE_OPTIONS = [...INSERT_OPTIONS, 'ifVersion'];

/** Implements the calls that a collection has both inside and outside a transaction. */
export class ScopedRecords
  implements RecordReads<Fields, string[], IndexDeclarations>, RecordWrites<Fields, string[], Fields>
{
  constructor(
    protected readonly context: Context,
    protected readonly scope: Scope,
  ) {}

  get(key: unknown, options?: object): Promise<Fields | undefined> {
    return this.read(key, options, recordOf);
  }

  getEntry(key: unknown, options?: object): Promise<RecordEntry<Fields> | undefined> {
    return this.read(key, options, recordEntryOf);
  }

  findOne(values: unknown, options?: object): Promise<Fields | undefined> {
    return findOne(this.context, this.scope, values, options);
  }

  find(first: unknown, second?: unknown): RecordQuery<Fields> {
    return new ScopedQuery(this.context, this.scope, first, second);
  }

  insert(record: unknown, options?: ExpiryOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, INSERT_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const draft = await draftOf(context, record);
      const decide = (row: Row | undefined): Replacement => {
        if (row === undefined) return { draft, expiry };
        throw context.layout.error('already-exists', `${this.nameOf(draft.place)} exists`, { index: 'key' });
      };
      await scope.edit({ place: draft.place, isInsert: true, decide }, call);
      return draft.record;
    });
  }

  put(record: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, WRITE_OPTIONS);
      const expiry = expiryIn(options) ?? {};
      const draft = await draftOf(context, record);
      const decide = (row: Row | undefined): Replacement => {
        this.checkVersion(draft.place, row, options);
        return { draft, expiry };
      };
      await scope.edit({ place: draft.place, decide }, call);
      return draft.record;
    });
  }

  update(key: unknown, given: unknown, options?: WriteOptions): Promise<Fields> {
    const { context, scope } = this;
    return scope.run(async () => {
      const call = begin(context, options, WRITE_OPTIONS);
      const [place, change, expiry] = [this.placeOf(key), changeOf(context, given), expiryIn(options)];
      const decide = async (row: Row | undefined): Promise<Replacement> => {
        if (row === undefined) throw context.layout.error('not-found', `${this.nameOf(place)} does not exist`);
        this.checkVersion(place, row, options);
        this.checkBesideKey(key, row);
        const changed = change.apply(recordOf(row));
        if (changed == null || typeof (changed as Fields)['then'] === 'function')
          throw context.layout.error(
            'invalid-argument',
            'the function of an update must return the new record, and not a promise',
          );
        return {
          draft: await updatedDraft(context, row, changed, change),
          expiry: expiry ?? { deadline: row.deadline },
        };
      };
      return (await scope.edit({ place, decide }, call))?.draft?.record as Fields;
    });
  }

  delete(key: unknown, options?: VersionOptions): Promise<boolean> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, ['ifVersion']);
      const place = this.placeOf(key);
      const decide = (row: Row | undefined): Replacement | undefined => {
        this.checkVersion(place, row, options);
        this.checkBesideKey(key, row);
        return row && { draft: undefined };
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

  private checkVersion(place: Place, row: Row | undefined, { ifVersion }: VersionOptions = {}): void {
    if (ifVersion === undefined) return;
    checkBigint(ifVersion, 'ifVersion');
    if (row?.version !== ifVersion)
      throw this.context.layout.error(
        'failed-precondition',
        `${this.nameOf(place)} has changed since version ${ifVersion}`,
      );
  }

  /** Warns if a key looks like a condition that the record does not meet, as in `delete({ id, owner })`. */
  private checkBesideKey(given: unknown, row: Row | undefined): void {
    const { key } = this.context.declared;
    const others = Object.keys(given as Fields).filter((field) => !key.includes(field));
    if (row === undefined || others.length === 0) return;
    const record = recordOf(row);
    const field = others.find((name) => !isSame((given as Fields)[name], childOf(record, name)));
    if (field === undefined) return;
    const rule = `only the key (${key.join(', ')}) selects a record, so compare other fields in a transaction`;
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
