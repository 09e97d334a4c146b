import type { storeV1 } from '@synod/messages';
import {
  conditionOf,
  type Fields,
  matches,
  naming,
  parseOperators,
  parseRecord,
  refuseOperators,
  stringifyRecord,
  withFields,
} from '@synod/records';
import type { CallOptions, RecordEntry, ScopedRecords } from '@synod/sdk';
import { expiryToWire, invalid, type Plan, required, type Step, ttlOf } from './plan';
import { checkParentRights, checkReferenceRights } from './reference-rights';
import type { CallRights } from './rights';

type WriteKind = NonNullable<storeV1.RecordWrite__Output['kind']>;

/** Fields that each kind of write takes. An ignored condition would let a write run that the caller has guarded. */
const WRITE_FIELDS: Readonly<Record<WriteKind, readonly string[]>> = {
  insert: ['ttl_ms'],
  put: ['if_version', 'ttl_ms'],
  update: ['key', 'if_matches', 'if_version', 'ttl_ms'],
  upsert: ['key', 'ttl_ms'],
  increment: ['key', 'if_matches'],
  delete: ['if_matches', 'if_version'],
};

/** Checked write of one record, which can run in a transaction, and mostly also by itself. */
export interface RecordWriteStep extends Step<storeV1.Written> {
  readonly runAlone: Plan<storeV1.Written> | undefined;
}

export function getRecord(
  { collection: name, key: text }: storeV1.RecordKey__Output,
  rights: CallRights,
): Plan<storeV1.GetRecordResponse> {
  rights.checkCollection('read', name);
  const key = parseRecord(text, 'key');
  return async (call) =>
    recordToWire(await (await call.collection(name)).admittedEntry(key, call.limits(), call.reserve));
}

export function getRecordStep(record: storeV1.RecordKey__Output, rights: CallRights): Step {
  return readStep(record, rights, recordToWire);
}

export function recordCondition(
  record: storeV1.RecordKey__Output,
  { test, exists, version = '', matches: text = '' }: storeV1.Condition__Output,
  rights: CallRights,
): Step<boolean> {
  switch (test) {
    case 'exists':
      return readStep(record, rights, (entry) => exists === (entry !== undefined));
    case 'version':
      return readStep(record, rights, (entry) => entry?.version === BigInt(version));
    case 'matches': {
      const condition = conditionOf(parseOperators(text, 'matches'));
      const holds = (fields: Fields): boolean => naming(record.collection, () => matches(condition, fields));
      return readStep(record, rights, (entry) => entry !== undefined && holds(entry.record));
    }
    default:
      throw invalid('a record needs one of exists, version and matches');
  }
}

export function writeRecordStep(write: storeV1.RecordWrite__Output, rights: CallRights): RecordWriteStep {
  const { collection: name, kind, ifMatches, ifVersion, ttlMs, raw } = write;
  rights.checkCollection('write', name);
  if (kind === undefined) throw invalid(`the write needs one of ${Object.keys(WRITE_FIELDS).join(', ')}`);
  const given = { key: write.key || undefined, if_matches: ifMatches, if_version: ifVersion, ttl_ms: ttlMs };
  for (const [field, value] of Object.entries(given))
    if (value !== undefined && !WRITE_FIELDS[kind].includes(field)) throw invalid(`${kind} takes no ${field}`);
  const fields = parseRecord(write[kind] ?? '', kind);
  const key = WRITE_FIELDS[kind].includes('key') ? parseRecord(required(given.key ?? null, 'key'), 'key') : fields;
  const options = {
    ...(ifMatches !== undefined && { if: parseOperators(ifMatches, 'if_matches') }),
    ...(ifVersion !== undefined && { ifVersion: BigInt(ifVersion) }),
    ...(ttlMs !== undefined && { ttlMs: ttlOf(ttlMs) }),
  };
  const apply = async (records: ScopedRecords, limits?: CallOptions): Promise<storeV1.Written> => {
    const all = { ...options, ...limits };
    switch (kind) {
      case 'insert':
      case 'put':
        return { json: stringifyRecord(await records[kind](fields, all)) };
      case 'update':
      case 'increment':
        return { json: stringifyRecord(await records[kind](key, fields, all)) };
      case 'upsert': {
        // A new record gets the fields beside its key. A path there is only a condition.
        const initial = Object.fromEntries(Object.entries(key).filter(([field]) => !field.includes('.')));
        const change = (old?: Fields): Fields => {
          refuseOperators(name, old, fields, 'use increment or put');
          return naming(name, () => withFields(old ?? initial, fields));
        };
        return { json: stringifyRecord(await records.upsert(key, change, all)) };
      }
      case 'delete':
        return { deleted: await records.delete(key, all) };
    }
  };
  const runAlone: Plan<storeV1.Written> = async (call) => {
    const opened = await call.collection(name, { raw });
    opened.guardDefinitions((definition) => checkParentRights(rights, definition));
    return apply(opened, call.limits());
  };
  return {
    writes: true,
    prefetch: async (tx, call) => {
      const opened = await call.collection(name, { raw });
      const keyFields = Object.fromEntries(opened.keyFields.map((field) => [field, key[field]]));
      return sizeOf(await opened.in(tx).getEntry(keyFields));
    },
    run: async (tx, call) => {
      await checkReferenceRights((row) => tx.buffered.get(row), rights, name, kind === 'delete' ? 'delete' : 'write');
      return apply((await call.collection(name, { raw })).in(tx));
    },
    // Only a transaction ties the rights for a cascade to the definitions by which it runs.
    runAlone: kind === 'delete' && rights.user !== undefined ? undefined : runAlone,
  };
}

function readStep<Result>(
  { collection: name, key: text }: storeV1.RecordKey__Output,
  rights: CallRights,
  resultOf: (entry: RecordEntry<Fields> | undefined) => Result,
): Step<Result> {
  rights.checkCollection('read', name);
  const key = parseRecord(text, 'key');
  const read: Step<RecordEntry<Fields> | undefined>['run'] = async (tx, call) =>
    (await call.collection(name)).in(tx).getEntry(key);
  return {
    writes: false,
    prefetch: async (tx, call) => sizeOf(await read(tx, call)),
    run: async (tx, call) => resultOf(await read(tx, call)),
  };
}

function sizeOf(entry: RecordEntry<Fields> | undefined): number {
  return entry === undefined ? 0 : stringifyRecord(entry.record).length;
}

function recordToWire(entry: RecordEntry<Fields> | undefined): { record?: storeV1.Record } {
  if (entry === undefined) return {};
  const { record, version, expiresAt } = entry;
  return { record: { json: stringifyRecord(record), version: String(version), ...expiryToWire(expiresAt) } };
}
