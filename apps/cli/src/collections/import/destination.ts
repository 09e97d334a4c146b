// Invariant `imports-keep-the-shape`: only the import that creates a collection gives it a shape and a version. They belong to the
// application, and the first line of an export may be years old.
import { isDeepStrictEqual } from 'node:util';
import { storedDefinition } from '@synod/backup';
import {
  type Declaration,
  type Definition,
  isOutdated,
  type Layout,
  type Place,
  withDeclaration,
} from '@synod/records';
import { type Client } from '@synod/sdk';
import { forCopy, withReferences } from '../../imports/orphans';
import type { Heading } from '../export-lines';
import { IndexedTypes, sampleOf } from './indexed-types';
import type { Destination } from './record-file';

export interface DeclaringOptions {
  readonly keyFields?: readonly string[];
  readonly withoutReferences?: boolean;
}

/** Declaration that an import makes before it writes. */
export interface Declaring {
  readonly declaration: Declaration;
  /** Parts of the heading that it leaves out. */
  readonly notes: readonly string[];
}

/** Returns the collection as it will be after the import's declaration. */
export async function destinationOf(
  synod: Pick<Client, 'collection' | 'store'>,
  layout: Layout,
  heading: Heading | undefined,
  options: DeclaringOptions,
): Promise<Destination & Pick<Declaring, 'notes'>> {
  const stored = await storedDefinition(synod.store, layout);
  const { declaration, notes } = declaringOf(layout, stored, heading, options);
  const declared = withDeclaration(layout.name, stored, declaration);
  const definition = await withReferences(synod, layout, declared, declaration.references ?? []);
  const storedTypes = new IndexedTypes(definition);
  const storedKeys: Place[] = [];
  const collection = stored && (await synod.collection(layout.name, undefined, { raw: true }));
  for await (const record of collection ? sampleOf(collection, await collection.describe()) : []) {
    storedTypes.add(record);
    storedKeys.push(layout.recordPlace(definition.key, record));
  }
  return { layout, definition, isNew: stored === undefined, storedTypes, storedKeys, notes };
}

/** @throws {SynodError} `not-found` if the collection is missing, and nothing names its key */
export function declaringOf(
  layout: Layout,
  stored: Definition | undefined,
  { name = layout.name, declaration: exported }: Heading = {},
  { keyFields, withoutReferences }: DeclaringOptions = {},
): Declaring {
  const key = keyFields ?? exported?.key ?? stored?.key;
  if (key === undefined)
    throw layout.error('not-found', 'it does not exist; to create it, name its key fields with --key-fields');
  const nothing = { key, indexes: [], version: stored?.version };
  if (exported === undefined) return { declaration: nothing, notes: [] };
  if (stored !== undefined && isOutdated(exported, stored))
    return {
      declaration: nothing,
      notes: ['the export has a lower version than the collection, so it adds no index and no rule'],
    };

  const { indexes, checks, version, shape, derives } = exported;
  const references = withoutReferences === true ? [] : forCopy(exported.references ?? [], name, layout.name);
  const additions = { ...nothing, indexes, checks, references };
  if (stored !== undefined) {
    const differs = isOutdated(stored, exported) || (shape !== undefined && !isDeepStrictEqual(shape, stored.shape));
    return { declaration: additions, notes: differs ? ['the collection keeps its own shape and version'] : [] };
  }
  const needsCode = derives === true || shape === 'unknown';
  return {
    declaration: { ...additions, version, shape },
    notes: needsCode
      ? [
          "an export cannot hold the application's code; other writers need no --raw until the application declares the collection",
        ]
      : [],
  };
}
