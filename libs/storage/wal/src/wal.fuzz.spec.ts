import { fuzz, ofKind } from '@synod/harness';
import { crc32 } from '@synod/runtime';
import { BATCH_HEADER_BYTES, batchOf, claimedSize } from './batch';
import { SEGMENT_HEADER_BYTES, segmentName } from './segment';
import { FaultyDisk } from './testing/faulty-disk';
import { Wal } from './wal';

const OPTIONS = { folder: 'wal', release: 'sample', segmentBytes: 210 };
const written = new FaultyDisk();
/** Segments 1 and 2 of a log. Each has three batches of two records. */
let samples: Buffer[];

beforeAll(async () => {
  const wal = await Wal.open({ ...OPTIONS, disk: written, onRecord: () => undefined });
  for (let kind = 0; kind < 6; kind++)
    await wal.append(['a', 'ä'].map((group) => ({ kind, group, payload: Buffer.alloc(kind % 3, kind) })));
  await wal.close();
  // A clean stop adds an empty segment. Without it, the log may have a torn tail.
  written.delete(segmentName('wal', 3));
  samples = written.names().map((name) => written.contents(name));
  expect(samples).toHaveLength(2);
});

/** Opens the log with one segment replaced, and returns its records. */
async function parse(bytes: Buffer, sample: number): Promise<string[]> {
  const disk = written.copy();
  disk.put(segmentName('wal', sample + 1), bytes);
  const records: string[] = [];
  const wal = await Wal.open({
    ...OPTIONS,
    disk,
    onRecord: ({ kind, group, payload }) => records.push(`${kind} ${group} ${payload.toString('hex')}`),
  });
  await wal.close();
  return records;
}

function repair(bytes: Buffer, sample: number): Buffer {
  if (bytes.length < SEGMENT_HEADER_BYTES) return bytes;
  bytes.writeUInt32BE(crc32(bytes.subarray(12, SEGMENT_HEADER_BYTES)), 8);
  for (let offset = SEGMENT_HEADER_BYTES; ;) {
    const size = claimedSize(bytes.subarray(offset));
    if (size === undefined) return bytes;
    const batch = bytes.subarray(offset, offset + size);
    const header = { sequence: batch.readUIntBE(12, 6), syncedOffset: batch.readUIntBE(18, 6) };
    offset += batchOf(batch.subarray(BATCH_HEADER_BYTES), { segment: sample + 1, offset }, header).copy(batch);
  }
}

/** Reports whether the records are complete, apart from whole batches at the end of a damaged last segment. */
function matches(records: string[], original: string[], sample: number): boolean {
  const countMin = sample === 0 ? original.length : original.length / 2;
  return records.length >= countMin && records.length % 2 === 0 && records.every((each, at) => each === original[at]);
}

it('a damaged log is corrupt, or loses only its tail', () =>
  fuzz({ samples, parse, matches, isOwnError: ofKind('corrupt') }));

it('a changed log with correct checksums opens or is rejected', () =>
  fuzz({ samples, parse, repair, isOwnError: ofKind('corrupt', 'failed-precondition') }));

it.each([
  ['header', '0100'],
  ['payload', '010000000009ff'],
])('a batch that ends within the %s of a record is corrupt', async (_, body) => {
  const place = { segment: 2, offset: SEGMENT_HEADER_BYTES };
  const batch = batchOf(Buffer.from(body, 'hex'), place, { sequence: 4, syncedOffset: 0 });
  const segment = Buffer.concat([samples[1]!.subarray(0, SEGMENT_HEADER_BYTES), batch]);
  await expect(parse(segment, 1)).rejects.toMatchObject({ kind: 'corrupt' });
});
