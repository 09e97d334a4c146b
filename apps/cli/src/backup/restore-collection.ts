import { type MomentOptions, openSaved, restoreCollection, type RowSource } from '@synod/backup';
import { Namespace } from '@synod/messages';
import { asDeclared, type DeclaredIndex, Layout } from '@synod/records';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { Synod } from '@synod/sdk';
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
}

const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space', 'conflict'];

/** Runs `synod backup restore --collection`. */
export async function restoreOneCollection(place: string, options: CollectionOptions): Promise<void> {
  const namespace = Namespace.of(options.namespace);
  const [from, to] = [Layout.in(namespace, options.collection), Layout.in(namespace, options.as ?? options.collection)];
  await withClient(options, async (synod) => {
    const { timestamp, definition, records, expired, tookOver } = await withScratch((scratch) =>
      withBar((onProgress) =>
        restoreCollection(synod.store, {
          from,
          to,
          open: (only) => openRows(place, options, { atTs: options.at, only, scratch, onProgress }),
          onProgress,
        }),
      ),
    ).catch(explainInterruption);
    if (tookOver) print('Replaced an unfinished restore.');
    print(
      `Restored ${countText(records, 'record')} of ${from.name} as of ${timeText(timestamp)} into the collection ${to.name}.`,
    );
    if (expired > 0) print(`Left out ${countText(expired, 'expired record')}.`);
    const failures: string[] = [];
    for (const index of definition.indexes.filter(({ state }) => state === 'building'))
      await buildIndex(synod, to.name, definition.key, asDeclared(index)).catch((error: unknown) => {
        if (!(error instanceof SynodError)) throw error;
        failures.push(`the index ${index.name} was not ready at that moment, and its build failed (${error.message})`);
      });
    if (failures.length > 0)
      throw new SynodError(
        'failed-precondition',
        `the records are restored, but ${failures.join('; ')}; declare it to try again`,
      );
  });
}

/** Checks the files of a moment, or of a backup of `synod backup save`, and returns its rows. */
async function openRows(place: string, flags: CollectionOptions, options: MomentOptions): Promise<RowSource> {
  const catalog = openCatalog(place);
  const moment = (await readMoment(catalog, options)) ?? (await openSaved(catalog.folder, options));
  checkShards(moment.full.manifest, flags);
  return moment;
}

/** Builds an index that was not ready at the restored moment. */
async function buildIndex(
  synod: Pick<Synod, 'collection'>,
  collection: string,
  key: readonly string[],
  { name, ...declared }: DeclaredIndex,
): Promise<void> {
  await withProgress(`building the index ${name}`, (update) =>
    synod.collection(
      collection,
      { key, indexes: { [name]: declared } },
      { onProgress: ({ visited }) => update(0, `building the index ${name}: ${countText(visited, 'record')}`) },
    ),
  );
  print(`Built the index ${name}, which was not ready at that moment.`);
}

function explainInterruption(error: unknown): never {
  if (!(error instanceof SynodError) || !INTERRUPTIONS.includes(error.kind)) throw error;
  const advice = `run the same command again, unless "${SYNOD} collection list" shows the new collection as ready`;
  throw new SynodError(error.kind, `the restore was interrupted (${error.message}); ${advice}`, { cause: error });
}
