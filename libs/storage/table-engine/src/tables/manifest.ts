import { ByteReader, ByteWriter, crc32 } from '@synod/runtime';
import type { Faults } from './faults';
import type { Run } from './run';
import type { TableEntry } from './table';

// The manifest lists the tables that make up a store. Its layout belongs to the format of the data folder.
//
//   manifest   magic (8) | number of runs (varint) | runs, newest first | CRC-32 of all before (4)
//   run        first key that counts (blob) | number of tables (varint) | tables
//   table      number (8) | size of the blocks (4) | size of the summary (4) | CRC-32 of the summary (4)

export const MANIFEST = 'MANIFEST';
const MAGIC = Buffer.from('SYNODTBL');
const CHECKSUM_BYTES = 4;

export interface RunEntry {
  readonly from: Buffer;
  readonly tables: readonly TableEntry[];
}

/** Encoded runs. Most commits leave the large runs as they are. */
const encodedRuns = new WeakMap<Run, Buffer>();

function encodeRun(run: Run): Buffer {
  const writer = new ByteWriter().blob(run.from).varint(run.tables.length);
  for (const { entry } of run.tables) {
    writer.uint32(Math.floor(entry.number / 2 ** 32)).uint32(entry.number >>> 0);
    writer.uint32(entry.dataBytes).uint32(entry.summaryBytes).uint32(entry.checksum);
  }
  const bytes = writer.finish();
  encodedRuns.set(run, bytes);
  return bytes;
}

export function encodeManifest(runs: readonly Run[]): Buffer {
  const writer = new ByteWriter().raw(MAGIC).varint(runs.length);
  for (const run of runs) writer.raw(encodedRuns.get(run) ?? encodeRun(run));
  const bytes = writer.uint32(0).finish();
  bytes.writeUInt32BE(crc32(bytes.subarray(0, -CHECKSUM_BYTES)), bytes.length - CHECKSUM_BYTES);
  return bytes;
}

/** @throws {SynodError} `corrupt` if the manifest is damaged. A crash cannot tear it, because it gets its name only after a sync. */
export function decodeManifest(bytes: Buffer, faults: Faults): RunEntry[] {
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  if (!body.subarray(0, MAGIC.length).equals(MAGIC) || bytes.readUInt32BE(body.length) !== crc32(body))
    throw faults.corrupt(`${MANIFEST} has a wrong checksum`);
  const reader = new ByteReader(body.subarray(MAGIC.length), MANIFEST);
  const readTable = (): TableEntry => ({
    number: Number(reader.int64()),
    dataBytes: reader.uint32(),
    summaryBytes: reader.uint32(),
    checksum: reader.uint32(),
  });
  const readList = <T>(readItem: () => T): T[] => {
    const items: T[] = [];
    for (let left = reader.varint(); left > 0; left--) items.push(readItem());
    return items;
  };
  const readRun = (): RunEntry => ({ from: reader.blob(), tables: readList(readTable) });
  return faults.decoding(MANIFEST, () => readList(readRun));
}
