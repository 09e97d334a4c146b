// An import passes three stages, and holds only a batch of records in each:
//   1. open   detects the format, and reads the heading (input-file.ts)
//   2. check  converts every record, and compares it with the collection (record-file.ts, existing-records.ts)
//   3. write  declares the collection, and reads the file again (writes.ts)
// Only stage 3 changes the cluster.
import { type Declaration, Layout, type Place, withDeclaration } from '@synod/records';
import { type Synod, SynodError, timeOf } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { type ExistingOptions, lineCount, refusesChanges, summaryOf } from '../../imports/existing';
import { openForTwoReads } from '../../keys/range-commands';
import { type EndpointOptions, withClient } from '../../session';
import { withProgress } from '../../terminal';
import { countText } from '../../units';
import { checkChangesNothing } from './existing-records';
import { IndexedTypes, sampleOf } from './indexed-types';
import { openInput } from './input-file';
import type { FileOptions } from './options';
import { type CheckedFile, checkRecordFile, type Destination } from './record-file';
import { writeRecords } from './writes';

interface ImportOptions extends EndpointOptions, FileOptions, ExistingOptions {
  readonly keyFields?: readonly string[];
  readonly from?: string;
  readonly dryRun?: boolean;
}

/** Checks a whole file, and then writes its records. */
export async function importRecords(name: string, path: string, options: ImportOptions): Promise<void> {
  if (options.key !== undefined && options.cert === undefined)
    throw new UsageError('--key is the private key for --cert; name the key of a collection with --key-fields');
  const layout = new Layout(name);
  const handle = await openForTwoReads(path);
  try {
    const file = await openInput(handle, path, options);
    const { name: source, declaration } = file.heading ?? {};
    checkSource(name, source, options);
    const indexes = declaration?.indexes ?? [];
    const summary = await withClient(options, async (synod) => {
      const destination = await destinationOf(synod, layout, options.keyFields ?? declaration?.key, indexes);
      const checked = await withProgress('checking', (update) => checkRecordFile(file, destination, options, update));
      for (const note of checked.notes) process.stderr.write(`note: ${note}\n`);
      if (refusesChanges(options) && destination.storedKeys.length > 0) await compare(synod, layout, checked);
      if (options.dryRun === true) return `${countText(checked.count, 'record')} checked, none written`;
      return store(synod, layout, { key: destination.definition.key, indexes }, checked, options);
    });
    process.stdout.write(`${summary}\n`);
  } finally {
    await handle.close();
  }
}

/** Refuses the export of another collection than the caller has named. */
function checkSource(name: string, source: string | undefined, { from }: ImportOptions): void {
  if (source === undefined || source === (from ?? name)) return;
  const [exported, expected] = [source, from ?? name].map((each) => JSON.stringify(each));
  throw new SynodError(
    'invalid-argument',
    `the file is an export of the collection ${exported}, not of ${expected}; to import it into ${name} on purpose, pass --from ${exported}`,
  );
}

/** Returns the collection as it will be with the given key and indexes. */
async function destinationOf(
  synod: Pick<Synod, 'collection'>,
  layout: Layout,
  key: Declaration['key'] | undefined,
  indexes: Declaration['indexes'],
): Promise<Destination> {
  const { name } = layout;
  const collection = await synod.collection(name).catch((error: unknown) => {
    if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
    if (key !== undefined) return undefined;
    throw new SynodError('not-found', `${error.message}; to create it, name its key fields with --key-fields`);
  });
  const info = await collection?.describe();
  const stored = info && withDeclaration(name, undefined, info);
  const definition = withDeclaration(name, stored, { key: key ?? info?.key ?? [], indexes });
  const storedTypes = new IndexedTypes(definition);
  const storedKeys: Place[] = [];
  for await (const record of collection && info ? sampleOf(collection, info) : []) {
    storedTypes.add(record);
    storedKeys.push(layout.recordPlace(definition.key, record));
  }
  return { layout, definition, storedTypes, storedKeys };
}

/** Refuses a file that differs from a stored record. */
function compare(synod: Pick<Synod, 'collection' | 'snapshot'>, layout: Layout, checked: CheckedFile): Promise<void> {
  return withProgress('comparing', async (update) =>
    checkChangesNothing(await synod.collection(layout.name), checked.lines(), {
      nowMs: await reachedTime(synod),
      onProgress: (count) => update(count / checked.count, `${countText(count, 'record')} compared`),
    }),
  );
}

/** Declares the collection, writes the records, and returns the summary. */
function store(
  synod: Pick<Synod, 'collection' | 'snapshot'>,
  layout: Layout,
  { key, indexes }: Declaration,
  checked: CheckedFile,
  { keepExisting, replace }: ImportOptions,
): Promise<string> {
  return withProgress('importing', async (update) => {
    const collection = await synod.collection(
      layout.name,
      { key, indexes: Object.fromEntries(indexes.map(({ name, ...declared }) => [name, declared])) },
      { onProgress: ({ index, visited }) => update(0, `building the index ${index}: ${countText(visited, 'record')}`) },
    );
    const counts = await writeRecords(collection, checked.lines(), {
      keepExisting,
      replace,
      nowMs: await reachedTime(synod),
      onProgress: (now) => update(lineCount(now) / checked.count, summaryOf(now, 'record')),
    });
    return summaryOf(counts, 'record');
  });
}

/** Returns a time that the cluster and this machine have both reached. If the cluster's time is wrong, a write refuses a later deadline. */
function reachedTime(synod: Pick<Synod, 'snapshot'>): Promise<number> {
  return synod.snapshot(({ timestamp }) => Promise.resolve(Math.min(timeOf(timestamp), Date.now())));
}
