import { ByteWriter, crc32, type Disk, type Entry } from '@synod/runtime';
import { PUT } from './fields';
import { logFileOf } from './log-file';
import { FIRST_JOURNAL, manifestOfJournal } from './manifest';

/** Size at which a batch ends. */
const BATCH_BYTES = 1 << 20;
/** Number of batches in a file of the journal. The earlier release reads each file into memory. */
const BATCHES_PER_FILE = 16;

/**
 * Writes rows as a LevelDB database of folder formats 2 to 4. The database has only a journal, which LevelDB turns into tables when it opens.
 * @param folder empty folder of the database
 */
export async function writeLevelDb(rows: AsyncIterable<Entry> | Iterable<Entry>, folder: Disk): Promise<void> {
  const batches: Buffer[] = [];
  let number = FIRST_JOURNAL;
  const endFile = (): Promise<void> =>
    writeFile(folder, `${String(number++).padStart(6, '0')}.log`, logFileOf(batches.splice(0)));
  for await (const batch of batchesOf(rows)) if (batches.push(batch) === BATCHES_PER_FILE) await endFile();
  await endFile();
  await writeFile(folder, 'MANIFEST-000001', manifestOfJournal(number));
  await writeFile(folder, 'CURRENT', Buffer.from('MANIFEST-000001\n'));
  await folder.syncDirectory('');
}

async function* batchesOf(rows: AsyncIterable<Entry> | Iterable<Entry>): AsyncGenerator<Buffer> {
  const puts: Buffer[] = [];
  let [sequence, bytes] = [1, 0];
  const endBatch = (): Buffer => {
    const header = Buffer.alloc(12);
    header.writeBigUInt64LE(BigInt(sequence));
    header.writeUInt32LE(puts.length, 8);
    [sequence, bytes] = [sequence + puts.length, 0];
    return Buffer.concat([header, ...puts.splice(0)]);
  };
  for await (const { key, value } of rows) {
    const put = new ByteWriter()
      .byte(PUT)
      .blob(key)
      .varint(value.length + 4);
    puts.push(
      put
        .raw(value)
        .uint32(crc32(value, crc32(key)))
        .finish(),
    );
    bytes += key.length + value.length + 64;
    if (bytes >= BATCH_BYTES) yield endBatch();
  }
  if (puts.length > 0) yield endBatch();
}

async function writeFile(folder: Disk, name: string, bytes: Buffer): Promise<void> {
  const file = await folder.open(name, { create: true });
  try {
    await file.write(0, bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}
