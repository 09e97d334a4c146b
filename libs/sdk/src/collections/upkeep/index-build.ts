// An index is built in three steps:
//   1. the definition gets the index as `building`. From this commit on, every write keeps its entries.
//   2. a sweep adds the entries of the older records.
//   3. the definition marks the index as `ready`.
// Source: Rae et al., "Online, Asynchronous Schema Change in F1", VLDB 2013. F1 needs leases and a delete-only state, because its writers
// learn of a change late. Here the shard refuses a write under an older definition.
import {
  ALL_RECORDS,
  asDeclared,
  type Definition,
  type Index,
  indexPlace,
  isHiddenIndex,
  isOutdated,
  planEntries,
  plannedEntries,
  withReadyIndex,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { BuildOptions } from '../../api/declarations';
import { type Context, hasKind } from '../context';
import { newestRow } from '../writes/single-write';
import { changeDefinition } from './definitions';
import { removePart } from './drops';
import { Sweep } from './sweep/sweep';
import type { SweepTask } from './sweep/task';

/** Builds the declared indexes that are not ready. An index that the records do not fit is dropped. */
export async function buildIndexes(
  context: Context,
  nextCall: () => Call,
  { onProgress }: BuildOptions = {},
): Promise<void> {
  const { reader, layout, declared } = context;
  const stored = reader.definitionIn(await newestRow(context, layout.prefix, nextCall()));
  let unfit: SynodError | undefined;
  for (const { name } of declared.indexes.filter((index) => !isHiddenIndex(index))) {
    const index = stored.indexes.find((each) => each.name === name);
    if (index === undefined && isOutdated(declared, stored)) continue;
    if (index === undefined) throw vanished(context, name);
    try {
      if (index.state === 'building') await buildIndex(context, index, nextCall, onProgress);
    } catch (error) {
      if (hasKind(error, 'no-space'))
        throw about(name, error, 'stays half built, until it is declared again or dropped');
      if (!hasKind(error, 'already-exists', 'invalid-argument')) throw error;
      const matches = ({ id, state }: { id: number; state: string }): boolean =>
        id === index.id && state === 'building';
      await removePart(context, { kind: 'index', matches, cause: 'failed' }, nextCall);
      // The other indexes must not stay half built.
      unfit ??= about(name, error, 'was not created');
    }
  }
  if (unfit !== undefined) throw unfit;
}

export async function buildIndex(
  context: Context,
  index: Index,
  nextCall: () => Call,
  onProgress: BuildOptions['onProgress'],
): Promise<void> {
  const declared = JSON.stringify(asDeclared(index));
  const storedIn = (definition: Definition | undefined): Index | undefined =>
    definition?.dropping
      ? undefined
      : definition?.indexes.find((other) => other.id === index.id && JSON.stringify(asDeclared(other)) === declared);
  function checkExists(definition: Definition | undefined): asserts definition is Definition {
    if (storedIn(definition) === undefined) throw vanished(context, index.name);
  }
  const storedIndexes = new WeakMap<Definition, Index | undefined>();
  const task: SweepTask = {
    query: ALL_RECORDS,
    progressAt: indexPlace(index.id),
    onProgress: onProgress && (({ changed: _, ...progress }) => onProgress({ index: index.name, ...progress })),
    plan(row) {
      const { known } = context.reader;
      const stored = known && storedIndexes.getOrInsertComputed(known.definition, storedIn);
      return stored && plannedEntries(context, known, stored, row);
    },
    async visit(tx, rows, definition) {
      checkExists(definition);
      tx.write(await planEntries(context, tx, storedIn(definition) as Index, rows));
      return rows.length;
    },
  };
  // Encoding a definition adds the mark; see `lacksArrayMarks`.
  if (index.entersArrays !== true) await changeDefinition(context, nextCall(), (stored) => stored && { ...stored });
  const secret = context.reader.known?.definition.cursorSecret;
  await new Sweep(context, task, nextCall).run();
  const row = await changeDefinition(context, nextCall(), (stored) => {
    checkExists(stored);
    // The collection may have been dropped since the sweep, and have returned with an equal index.
    if (secret !== undefined && stored.cursorSecret !== secret) throw vanished(context, index.name);
    return withReadyIndex(stored, index);
  });
  context.reader.definitionIn(row);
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
