import { createHash } from 'node:crypto';
import type { Change } from '@synod/messages';
import { ByteReader, ByteWriter, FORMATS, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, damaged, readFile, writeFile } from '../files';

/** Span of time `(afterTs, throughTs]`. One file, a segment, holds all changes of the store in it. A segment never changes. */
export interface Segment {
  readonly afterTs: Timestamp;
  readonly throughTs: Timestamp;
}

export const UNFINISHED = '.tmp';
const NAME = /^changes-(\d{19})-(\d{19})$/;
const SHA256_BYTES = 32;
const NO_DEADLINE = 0n;

/** Returns a timestamp as text that sorts by time. */
export function sortable(ts: Timestamp): string {
  return String(ts).padStart(19, '0');
}

export function fileOf({ afterTs, throughTs }: Segment): string {
  return `changes-${sortable(afterTs)}-${sortable(throughTs)}`;
}

/** Returns undefined for the name of any other file. */
export function segmentNamed(file: string): Segment | undefined {
  const [, after, through] = NAME.exec(file) ?? [];
  return after === undefined || through === undefined
    ? undefined
    : { afterTs: BigInt(after), throughTs: BigInt(through) };
}

/**
 * Writes a segment atomically and durably.
 * @param pages results of `encodeChanges`, in commit order
 */
export async function writeSegment(
  folder: BackupFolder,
  clusterId: string,
  segment: Segment,
  pages: readonly Buffer[],
): Promise<void> {
  const header = new ByteWriter()
    .varint(FORMATS.backupChanges)
    .blob(Buffer.from(clusterId))
    .int64(segment.afterTs)
    .int64(segment.throughTs)
    .finish();
  const body = Buffer.concat([header, ...pages]);
  const file = fileOf(segment);
  await writeFile(folder, file + UNFINISHED, Buffer.concat([body, checksumOf(body)]));
  await folder.rename(file + UNFINISHED, file);
  await folder.syncDirectory('');
}

/** @throws {SynodError} `corrupt` if the file is missing or damaged; `failed-precondition` if its format is unknown */
export async function readSegment(
  folder: BackupFolder,
  segment: Segment,
): Promise<{ readonly clusterId: string; readonly changes: Change[] }> {
  const file = fileOf(segment);
  const bytes = await readFile(folder, file);
  if (bytes === undefined) throw damaged(`${file} is missing`);
  const body = bytes.subarray(0, -SHA256_BYTES);
  if (!checksumOf(body).equals(bytes.subarray(-SHA256_BYTES))) throw damaged(`${file} has a wrong checksum`);
  const from = new ByteReader(body, file);
  const format = from.varint();
  if (format !== FORMATS.backupChanges)
    throw new SynodError('failed-precondition', `${file} has format ${format}; use the release that wrote it`);
  const clusterId = from.blob().toString();
  const written = fileOf({ afterTs: from.int64(), throughTs: from.int64() });
  if (written !== file) throw damaged(`${file} has the contents of ${written}`);
  return { clusterId, changes: decodeChanges(from) };
}

export function encodeChanges(changes: readonly Change[]): Buffer {
  const to = new ByteWriter();
  for (const { version, key, value, deadline = NO_DEADLINE } of changes) {
    to.int64(version).blob(key);
    if (value === undefined) to.byte(0);
    else to.byte(1).blob(value).int64(deadline);
  }
  return to.finish();
}

export function decodeChanges(from: ByteReader): Change[] {
  const changes: Change[] = [];
  while (!from.isAtEnd) {
    const [version, key] = [from.int64(), from.blob()];
    const [value, deadline] = from.byte() === 0 ? [undefined, NO_DEADLINE] : [from.blob(), from.int64()];
    changes.push({ version, key, value, deadline: deadline === NO_DEADLINE ? undefined : deadline });
  }
  return changes;
}

function checksumOf(body: Buffer): Buffer {
  return createHash('sha256').update(body).digest();
}
