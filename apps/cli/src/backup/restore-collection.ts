import {
  type CollectionRestore,
  type MomentOptions,
  openSaved,
  restoreCollection,
  type RestoredCollection,
  type RowSource,
  type SavedCollection,
} from '@synod/backup';
import { Namespace } from '@synod/messages';
import {
  asDeclared,
  asDeclaredReference,
  type Declaration,
  type DeclaredReference,
  type Definition,
  Layout,
  withoutReferences,
} from '@synod/records';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { type Client, declarationArgument } from '@synod/sdk';
import { batchesOf } from '../imports/batches';
import { showingBuilds } from '../imports/build-progress';
import { findOrphans, forCopy, withReferences } from '../imports/orphans';
import { SeenKeys } from '../imports/seen-keys';
import { print, timeText, withBar } from './folder';
import { checkShards, openCatalog, readMoment } from './moments';
import { withScratch } from './scratch';
import { type EndpointOptions, withClient } from '../session';
import { SYNOD, withProgress } from '../terminal';
import { countText } from '../units';

export interface CollectionOptions extends EndpointOptions {
  readonly collection: string;
  readonly as?: string;
  readonly at?: bigint;
  readonly allowMissingShards?: boolean;
  readonly withoutReferences?: boolean;
}

interface Restore extends Pick<CollectionRestore, 'from' | 'to'> {
  readonly withoutReferences?: boolean | undefined;
}

/** Restores the rows of a collection, if `accept` lets it. */
type Fill = (accept: CollectionRestore['accept']) => Promise<RestoredCollection>;

const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space', 'conflict'];

/** Runs `synod backup restore --collection`. */
export async function restoreOneCollection(place: string, options: CollectionOptions): Promise<void> {
  const namespace = Namespace.of(options.namespace);
  const [from, to] = [Layout.in(namespace, options.collection), Layout.in(namespace, options.as ?? options.collection)];
  await withClient(options, (synod) => {
    const fill: Fill = (accept) =>
      withScratch((scratch) =>
        withBar((onProgress) =>
          restoreCollection(synod.store, {
            from,
            to,
            open: (only) => openRows(place, options, { atTs: options.at, only, scratch, onProgress }),
            accept,
            onProgress,
          }),
        ),
      ).catch(explainInterruption);
    return restoreWithRules(synod, { from, to, withoutReferences: options.withoutReferences }, fill, print);
  });
}

/** Restores the records, and then declares the references, and all else that was not ready at the restored moment. */
export async function restoreWithRules(
  synod: Client,
  restore: Restore,
  fill: Fill,
  report: (line: string) => void,
): Promise<void> {
  const { from, to } = restore;
  const { timestamp, definition, saved, records, expired, tookOver } = await fill((collection) =>
    checkParents(synod, restore, collection),
  );
  if (tookOver) report('Replaced an unfinished restore.');
  report(
    `Restored ${countText(records, 'record')} of ${from.name} as of ${timeText(timestamp)} into the collection ${to.name}.`,
  );
  if (expired > 0) report(`Left out ${countText(expired, 'expired record')}.`);
  const referrers = saved.referrers?.filter((name) => name !== from.name) ?? [];
  if (referrers.length > 0)
    report(
      `The references of ${referrers.join(' and ')} to ${from.name} belong to those collections, and are not restored.`,
    );

  const failures: string[] = [];
  const declare = async (what: string, part: Partial<Declaration>, done: string): Promise<void> => {
    const declaration = declarationArgument({ key: definition.key, version: definition.version, indexes: [], ...part });
    try {
      await withProgress(`building ${what}`, (update) =>
        synod.collection(to.name, declaration, { onProgress: showingBuilds(update) }),
      );
      report(`Built ${what}${done}.`);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      failures.push(`${what} could not be built (${error.message})`);
    }
  };
  const unready = ', which was not ready at that moment';
  for (const index of definition.indexes.filter(({ state }) => state !== 'ready'))
    await declare(`the index ${index.name}`, { indexes: [asDeclared(index)] }, unready);
  for (const check of definition.checks?.filter(({ state }) => state !== 'ready') ?? [])
    await declare(`the check ${check.name}`, { checks: [check] }, unready);
  for (const reference of referencesOf(restore, saved)) {
    const done = `, which now applies to deletions in ${reference.collection}`;
    await declare(`the reference ${reference.name}`, { references: [reference] }, done);
  }
  if (failures.length > 0)
    throw new SynodError(
      'failed-precondition',
      `the records are restored, but ${failures.join('; ')}; declare it to try again`,
    );
}

function referencesOf({ from, to, withoutReferences }: Restore, saved: Definition): DeclaredReference[] {
  return withoutReferences === true
    ? []
    : forCopy(saved.references?.map(asDeclaredReference) ?? [], from.name, to.name);
}

/** Refuses a restore that would bring back records whose parents are gone. */
async function checkParents(synod: Client, restore: Restore, saved: SavedCollection): Promise<void> {
  const { from, to } = restore;
  const declared = referencesOf(restore, saved.definition);
  if (declared.length === 0) return;
  if (to.name !== from.name && saved.definition.references?.some(({ collection }) => collection === to.name))
    throw from.error(
      'invalid-argument',
      `it refers to ${to.name}; choose another name with --as, or pass --without-references`,
    );
  const { key, references = [] } = await withReferences(synod, to, withoutReferences(saved.definition), declared);
  const keys = new SeenKeys();
  if (references.some(({ collection }) => collection === to.name))
    for await (const { record } of saved.records()) keys.add(to.recordPlace(key, record));
  const { count, first } = await findOrphans(synod, to, references, { batches: batchesOf(saved.records()), keys });
  const [orphan] = first;
  if (orphan === undefined) return;
  const named = first.map(
    ({ item, reference }) =>
      `${to.keyText(key, to.recordPlace(key, item.record))} (${reference.name} to ${reference.collection})`,
  );
  throw from.error(
    'failed-precondition',
    `nothing was restored, because ${countText(count, 'saved record')} would lack a parent: ${named.join(', ')}` +
      `${count > named.length ? ', …' : ''}; bring back the parents first, or pass --without-references`,
    { reason: 'parent-missing', rule: orphan.reference.name },
  );
}

/** Checks the files of a moment, or of a backup of `synod backup save`, and returns its rows. */
async function openRows(place: string, flags: CollectionOptions, options: MomentOptions): Promise<RowSource> {
  const catalog = openCatalog(place);
  const moment = (await readMoment(catalog, options)) ?? (await openSaved(catalog.folder, options));
  checkShards(moment.full.manifest, flags);
  return moment;
}

function explainInterruption(error: unknown): never {
  if (!(error instanceof SynodError) || !INTERRUPTIONS.includes(error.kind)) throw error;
  const advice = `run the same command again, unless "${SYNOD} collection list" shows the new collection as ready`;
  throw new SynodError(error.kind, `the restore was interrupted (${error.message}); ${advice}`, { cause: error });
}
