// An index is built in three steps:
//   1. the definition gets the index as `building`. From this commit on, every write keeps its entries.
//   2. a sweep adds the entries of the older records.
//   3. the definition marks the index as `ready`.
// Source: Rae et al., "Online, Asynchronous Schema Change in F1", VLDB 2013. F1 needs leases and a delete-only state, because its writers
// learn of a change late. Here the shard refuses a write under an older definition.
import {
  ALL_RECORDS,
  asDeclared,
  decodeDefinition,
  type Definition,
  enteringArrays,
  type Index,
  indexPlace,
  needOfIndexes,
  planEntries,
  readSample,
  recordOf,
  withReadyIndex,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { BuildOptions } from '../../api/collections';
import { type Context, hasKind, inSnapshot } from '../context';
import { newestRow } from '../writes/single-write';
import { changeDefinition, dropIndex } from './definitions';
import { Sweep, type SweepTask } from './sweep';

const NOT_CREATED = 'was not created';

/**
 * Refuses, before a declaration is stored, the builds that an unfinished upgrade would end at their first array of objects. Until such an
 * index is dropped again, no process could write a record with that array.
 */
export async function refuseDoomedBuilds(context: Context, call: Call): Promise<void> {
  const { store, layout, declared } = context;
  const nested = declared.indexes.filter(({ fields }) => fields.some((field) => field.includes('.')));
  if (nested.length === 0 || !(await store.spans.exists(call)) || store.routing.store.supports('words-and-orders'))
    return;
  const row = await newestRow(context, layout.prefix, call);
  if (row === undefined) return;
  const { indexes, nextId } = decodeDefinition(layout.name, row.value);
  const added = nested.filter(({ name }) => indexes.every((stored) => stored.name !== name));
  if (added.length === 0) return;
  const sample = await inSnapshot(
    context,
    () => call,
    (view) => readSample(view, layout),
  );
  for (const each of added) {
    const index: Index = { ...each, id: nextId, state: 'building' };
    try {
      for (const record of sample) layout.entriesOf(index, layout.placeOf(record.key), recordOf(record));
    } catch (error) {
      if (!meetsArray(error)) continue;
      await admitArrays(context, index, call).catch((refusal: unknown) => {
        throw hasKind(refusal, 'invalid-argument') ? about(index.name, refusal, NOT_CREATED) : refusal;
      });
    }
  }
}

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
      if (hasKind(error, 'no-space'))
        throw about(name, error, 'stays half built, until it is declared again or dropped');
      if (!hasKind(error, 'already-exists', 'invalid-argument')) throw error;
      await dropIndex(context, ({ id, state }) => id === index.id && state === 'building', nextCall);
      // The other indexes must not stay half built.
      unfit ??= about(name, error, NOT_CREATED);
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
      other.id === index.id && JSON.stringify(asDeclared(other)) === JSON.stringify(asDeclared(index));
    if (definition === undefined || definition.dropping || !definition.indexes.some(isSame))
      throw vanished(context, index.name);
  }
  const task: SweepTask = {
    query: ALL_RECORDS,
    progressAt: indexPlace(index.id),
    onProgress: ({ visited }) => onProgress?.({ index: index.name, visited }),
    async visit(tx, rows, definition) {
      checkExists(definition);
      const stored = definition.indexes.find(({ id }) => id === index.id) as Index;
      tx.write(await planEntries(context, tx, stored, rows));
      return rows.length;
    },
  };
  try {
    await new Sweep(context, task, nextCall).run();
  } catch (error) {
    if (!meetsArray(error)) throw error;
    const call = nextCall();
    await admitArrays(context, index, call);
    await changeDefinition(context, call, (stored) => stored && enteringArrays(stored));
    await new Sweep(context, task, nextCall).run();
  }
  const row = await changeDefinition(context, nextCall(), (stored) => {
    checkExists(stored);
    return withReadyIndex(stored, index);
  });
  context.reader.definitionIn(row);
}

/** Reports whether an index without the mark `entersArrays` has met an array of objects. */
function meetsArray(error: unknown): boolean {
  return hasKind(error, 'invalid-argument') && error.details.reason === 'index-not-ready';
}

/** Checks that the cluster may store the mark `entersArrays`. */
async function admitArrays(context: Context, index: Index, call: Call): Promise<void> {
  try {
    await context.store.router.admit(needOfIndexes({ indexes: [{ ...index, entersArrays: true } as Index] }), call);
  } catch (error) {
    // This kind drops the index, which would otherwise refuse such records until the upgrade.
    throw hasKind(error, 'failed-precondition')
      ? context.layout.error('invalid-argument', error.message, error.details)
      : error;
  }
}

/** Adds to the error of a build what has become of the index. */
function about(index: string, { kind, message, details }: SynodError, fate: string): SynodError {
  return new SynodError(kind, `${message}; the index ${index} ${fate}`, { ...details, index });
}

function vanished({ layout }: Context, name: string): SynodError {
  return layout.error(
    'failed-precondition',
    `the index ${name} was dropped, or its build has failed; declare it again`,
    { index: name },
  );
}
