// An import passes three stages, and holds only a batch of records in each:
//   1. open   detects the format, and reads the heading (input-file.ts)
//   2. check  converts every record, and compares it with the collection and its rules (record-file.ts, existing-records.ts)
//   3. write  declares the collection, and reads the file again (destination.ts, writes.ts)
// Only stage 3 changes the cluster.
import { storedDefinition } from '@synod/backup';
import { checkName, Layout, parentMissing } from '@synod/records';
import { type Client, declarationArgument, type StoredCollection, type Synod, SynodError, timeOf } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { batchesOf } from '../../imports/batches';
import { showingBuilds } from '../../imports/build-progress';
import { type ExistingOptions, lineCount, refusesChanges, summaryOf } from '../../imports/existing';
import { findOrphans } from '../../imports/orphans';
import { openForTwoReads } from '../../keys/range-commands';
import { type EndpointOptions, withClient } from '../../session';
import { withProgress } from '../../terminal';
import { countText } from '../../units';
import type { Heading } from '../export-lines';
import { type DeclaringOptions, declaringOf, destinationOf } from './destination';
import { checkChangesNothing, isExpired } from './existing-records';
import { type InputFile, openInput } from './input-file';
import type { FileOptions } from './options';
import { type CheckedFile, checkRecordFile, type Destination, type ImportLine } from './record-file';
import { SelfReferences } from './self-references';
import { writeRecords } from './writes';

export interface ImportOptions extends FileOptions, ExistingOptions, DeclaringOptions {
  readonly from?: string;
  readonly dryRun?: boolean;
}

/** Runs `synod collection import`. */
export async function importRecords(
  name: string,
  path: string,
  options: ImportOptions & EndpointOptions,
): Promise<void> {
  if (options.key !== undefined && options.cert === undefined)
    throw new UsageError('--key is the private key for --cert; name the key of a collection with --key-fields');
  checkName(name, 'a collection');
  await using handle = await openForTwoReads(path);
  const file = await openInput(handle, path, options);
  checkSource(name, file.heading?.name, options);
  const note = (text: string): void => void process.stderr.write(`note: ${text}\n`);
  process.stdout.write(`${await withClient(options, (synod) => importFile(synod, name, file, options, note))}\n`);
}

/** Checks a whole file, and then writes its records. Returns the summary. */
export async function importFile(
  synod: Client,
  name: string,
  file: InputFile,
  options: ImportOptions,
  note: (text: string) => void,
): Promise<string> {
  const layout = Layout.in(synod.namespace, name);
  const destination = await destinationOf(synod, layout, file.heading, options);
  const checked = await withProgress('checking', (update) => checkRecordFile(file, destination, options, update));
  for (const text of [...destination.notes, ...checked.notes]) note(text);
  if (refusesChanges(options) && destination.storedKeys.length > 0) await compare(synod, layout, checked);
  await checkParents(synod, destination, checked);
  if (options.dryRun === true) return `${countText(checked.count, 'record')} checked, none written`;
  return store(synod, destination, file.heading, checked, options);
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

/** Refuses a file that differs from a stored record. */
function compare(synod: Client, layout: Layout, checked: CheckedFile): Promise<void> {
  return withProgress('comparing', async (update) =>
    checkChangesNothing(synod.store, layout, checked.lines(), {
      nowMs: await reachedTime(synod),
      onProgress: (count) => update(count / checked.count, `${countText(count, 'record')} compared`),
    }),
  );
}

/** Refuses a file with a record whose parent is neither stored nor in the file. */
async function checkParents(synod: Client, { layout, definition }: Destination, checked: CheckedFile): Promise<void> {
  const { key, references } = definition;
  if (references === undefined) return;
  const nowMs = await reachedTime(synod);
  const { count, first } = await withProgress('checking references', (update) => {
    async function* batches(): AsyncGenerator<ImportLine[]> {
      for await (const batch of batchesOf(checked.lines())) {
        update(batch[0]?.share ?? 0, 'checking references');
        yield batch.filter((line) => !isExpired(line, nowMs));
      }
    }
    return findOrphans(synod, layout, references, { batches: batches(), keys: checked.keys });
  });
  const [orphan, ...others] = first;
  if (orphan === undefined) return;
  const { message, details } = parentMissing(layout, key, orphan.reference, orphan.item.record);
  const places = others.map(({ item }) => item.place).join(', ') + (count > first.length ? ', …' : '');
  const more = count > 1 ? `; ${countText(count, 'record')} lack a parent (also ${places})` : '';
  throw new SynodError(
    'failed-precondition',
    `${orphan.item.place}: ${message}${more}; import the parents first`,
    details,
  );
}

/** Declares the collection, writes the records, and returns the summary. */
function store(
  synod: Client,
  { layout, definition }: Destination,
  heading: Heading | undefined,
  checked: CheckedFile,
  options: ImportOptions,
): Promise<string> {
  const { keepExisting, replace, raw } = options;
  return withProgress('importing', async (update) => {
    // The application may have declared the collection during the check.
    const { declaration } = declaringOf(layout, await storedDefinition(synod.store, layout), heading, options);
    const collection = await synod.collection(layout.name, declarationArgument(declaration), {
      raw,
      onProgress: showingBuilds(update),
    });
    const counts = await writeRecords(collection as StoredCollection, checked.lines(), {
      keepExisting,
      replace,
      nowMs: await reachedTime(synod),
      onProgress: (now) => update(lineCount(now) / checked.count, summaryOf(now, 'record')),
      waiting: new SelfReferences(layout, definition),
      indexes: definition.indexes,
    });
    return summaryOf(counts, 'record');
  });
}

/** Returns a time that the cluster and this machine have both reached. If the cluster's time is wrong, a write refuses a later deadline. */
function reachedTime(synod: Pick<Synod, 'snapshot'>): Promise<number> {
  return synod.snapshot(({ timestamp }) => Promise.resolve(Math.min(timeOf(timestamp), Date.now())));
}
