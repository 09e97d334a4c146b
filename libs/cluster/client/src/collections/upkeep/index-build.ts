// An index is built in three steps:
//   1. the definition gets the index as `building`. From this commit on, every write keeps its entries.
//   2. a sweep adds the entries of the older records.
//   3. the definition marks the index as `ready`.
// Source: Rae et al., "Online, Asynchronous Schema Change in F1", VLDB 2013. F1 needs leases and a delete-only state, because its writers
// learn of a change late. Here the shard refuses a write under an older definition.
import type { Row, Write } from '@synod/messages';
import {
  ALL_RECORDS,
  decodeEntry,
  type Definition,
  type Index,
  type IndexEntry,
  indexPlace,
  jsonOf,
  type Place,
  recordOf,
  unpacked,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { BuildOptions } from '../../api/collections';
import { type Context, hasKind } from '../context';
import { newestRow } from '../writes/single-write';
import type { TransactionRows } from '../writes/transaction-rows';
import { atRecord } from './bulk';
import { changeDefinition, dropIndex } from './definitions';
import { Sweep, type SweepTask } from './sweep';

const DUPLICATES_NAMED = 10;

/** Builds the declared indexes that are not ready. An index that the records do not fit is dropped. */
export async function buildIndexes(
  context: Context,
  nextCall: () => Call,
  { onProgress }: BuildOptions = {},
): Promise<void> {
  const { reader, layout, declared } = context;
  const { indexes } = reader.definitionIn(await newestRow(context, layout.prefix, nextCall()));
  let unfit: SynodError | undefined;
  for (const { name } of declared.indexes) {
    const index = indexes.find((each) => each.name === name);
    if (index === undefined) throw vanished(context, name);
    try {
      if (index.state === 'building') await build(context, index, nextCall, onProgress);
    } catch (error) {
      if (!hasKind(error, 'already-exists', 'invalid-argument')) throw error;
      await dropIndex(context, ({ id, state }) => id === index.id && state === 'building', nextCall);
      // The other indexes must not stay half built.
      unfit ??= new SynodError(error.kind, `${error.message}; the index ${name} was not created`, { index: name });
    }
  }
  if (unfit !== undefined) throw unfit;
}

async function build(
  context: Context,
  index: Index,
  nextCall: () => Call,
  onProgress: BuildOptions['onProgress'],
): Promise<void> {
  function checkExists(definition: Definition | undefined): asserts definition is Definition {
    const isSame = (other: Index): boolean =>
      JSON.stringify({ ...other, state: index.state }) === JSON.stringify(index);
    if (definition === undefined || definition.dropping || !definition.indexes.some(isSame))
      throw vanished(context, index.name);
  }
  const task: SweepTask = {
    plan: () => ALL_RECORDS,
    progressAt: indexPlace(index.id),
    onProgress: ({ visited }) => onProgress?.({ index: index.name, visited }),
    async visit(tx, rows, definition) {
      checkExists(definition);
      await addEntries(context, tx, index, rows);
      return rows.length;
    },
  };
  await new Sweep(context, task, nextCall).run();
  const row = await changeDefinition(context, nextCall(), (stored) => {
    checkExists(stored);
    const at = stored.indexes.findIndex(({ id, state }) => id === index.id && state === 'building');
    return at < 0 ? stored : { ...stored, indexes: stored.indexes.with(at, { ...index, state: 'ready' }) };
  });
  context.reader.definitionIn(row);
}

async function addEntries(context: Context, tx: TransactionRows, index: Index, rows: readonly Row[]): Promise<void> {
  const { layout } = context;
  const writes: Write[] = [];
  const unique: [IndexEntry, Place][] = [];
  for (const row of rows) {
    try {
      const { key, deadline } = row;
      const place = layout.placeOf(key);
      const entries = layout.entriesOf(index, place, recordOf(row));
      for (const entry of entries) {
        writes.push({ key: layout.keyAt(entry.place), value: unpacked(entry.value) });
        if (entry.isUnique) unique.push([entry, place]);
      }
      if (deadline === undefined) continue;
      // The new entries must expire with their record.
      const dependents = new Set([...layout.dependentsOf(row), ...entries.map((entry) => entry.place)]);
      writes.push({ key, value: layout.recordValue(jsonOf(row), [...dependents]), deadline });
    } catch (error) {
      throw atRecord(context, row, error);
    }
  }
  await checkUnique(context, tx, index, unique);
  tx.write(writes);
}

async function checkUnique(
  { layout, declared }: Context,
  tx: TransactionRows,
  index: Index,
  entries: readonly [IndexEntry, record: Place][],
): Promise<void> {
  const stored = await tx.read(entries.map(([{ place }]) => layout.keyAt(place)));
  const owners = new Map<Place, Place>();
  const duplicates: string[] = [];
  for (const [at, [{ place }, record]] of entries.entries()) {
    const row = stored[at];
    const owner = row ? decodeEntry(row.value).record : (owners.get(place) ?? record);
    owners.set(place, owner);
    if (owner !== record)
      duplicates.push([owner, record].map((each) => layout.keyText(declared.key, each)).join(' and '));
  }
  if (duplicates.length === 0) return;
  const pairs = duplicates.slice(0, DUPLICATES_NAMED).join(', ');
  throw layout.error('already-exists', `at least these records have the same ${index.fields.join(', ')}: ${pairs}`);
}

function vanished({ layout }: Context, name: string): SynodError {
  return layout.error(
    'failed-precondition',
    `the index ${name} was dropped, or its build has failed; declare it again`,
  );
}
