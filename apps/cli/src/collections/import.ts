import { Layout, withDeclaration } from '@synod/records';
import { type Collection, SynodError, timeOf } from '@synod/sdk';
import { type Imported } from '../keys/import';
import { chunksOf, openForTwoReads, summaryOf } from '../keys/range-commands';
import { type EndpointOptions, withClient } from '../session';
import { progressBar } from '../terminal';
import { readRecordFile, type RecordLine } from './record-file';

interface ImportOptions extends EndpointOptions {
  readonly keyFields?: string;
  readonly keepExisting?: boolean;
}

/** Limits of the writes in flight. */
const BATCH_RECORDS = 500;
const BATCH_BYTES = 2 << 20;

/** Checks a whole file, and then writes its records. */
export async function importRecords(name: string, file: string, options: ImportOptions): Promise<void> {
  const layout = new Layout(name);
  const key = options.keyFields?.split(',').map((field) => field.trim());
  const handle = await openForTwoReads(file);
  await withClient(options, async (synod) => {
    const declaration = await synod.collection(name).then(
      (stored) => stored.describe(),
      (error: unknown) => {
        if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
        if (key !== undefined) return { key, indexes: [] };
        throw new SynodError('not-found', `${error.message}; to create it, name its key fields with --key-fields`);
      },
    );
    const lines = () => readRecordFile(chunksOf(handle), layout, withDeclaration(name, undefined, declaration));
    let totalBytes = 0;
    for await (const { bytes } of lines()) totalBytes += bytes;

    const collection = await synod.collection(name, { key: key ?? declaration.key });
    const nowMs = await synod.snapshot(({ timestamp }) => Promise.resolve(timeOf(timestamp)));
    const counts: Imported = { written: 0, expired: 0, kept: 0 };
    const bar = progressBar(process.stderr, 'importing');
    let doneBytes = 0;
    try {
      for await (const batch of batchesOf(lines())) {
        const ends = await Promise.allSettled(
          batch.map(async (line) => {
            const outcome =
              line.expiresAt && line.expiresAt.getTime() <= nowMs ? 'expired' : await write(collection, line, options);
            counts[outcome]++;
            doneBytes += line.bytes;
          }),
        );
        for (const [at, end] of ends.entries()) {
          if (end.status === 'fulfilled') continue;
          const record = layout.keyText(declaration.key, layout.recordPlace(declaration.key, batch[at]?.record));
          throw new Error(
            `${(end.reason as Error).message} (at the record ${record}); ${summaryOf(counts, 'record')}, and it is safe to import again`,
          );
        }
        bar.update(doneBytes / totalBytes, summaryOf(counts, 'record'));
      }
    } finally {
      bar.stop();
    }
    process.stdout.write(`${summaryOf(counts, 'record')}\n`);
  }).finally(() => handle.close());
}

async function write(
  collection: Pick<Collection, 'get' | 'insert' | 'put'>,
  { record, expiresAt }: RecordLine,
  { keepExisting = false }: ImportOptions,
): Promise<keyof Imported> {
  if (keepExisting && (await collection.get(record)) !== undefined) return 'kept';
  try {
    await (keepExisting ? collection.insert(record, { expiresAt }) : collection.put(record, { expiresAt }));
    return 'written';
  } catch (error) {
    if (error instanceof SynodError && error.details.index === 'key') return 'kept';
    throw error;
  }
}

async function* batchesOf<T extends { readonly bytes: number }>(lines: AsyncIterable<T>): AsyncGenerator<T[]> {
  const batch: T[] = [];
  let bytes = 0;
  for await (const line of lines) {
    batch.push(line);
    bytes += line.bytes;
    if (batch.length < BATCH_RECORDS && bytes < BATCH_BYTES) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
