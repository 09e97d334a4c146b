import type { Row } from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import { type BackupFolder, BadFile, readFile, sha256 } from './files';
import type { OnProgress } from './progress';
import { readAhead } from './workers';

/**
 * Data file of a backup, called a part. Each part contains some of the rows, has its own checksum and fits in memory. An interrupted
 * restore resumes at the start of a part.
 */
export interface Part {
  readonly file: string;
  readonly keyCount: number;
  readonly bytes: number;
  readonly sha256: string;
}

interface CheckedPart {
  readonly file: string;
  readonly contents: Buffer;
}

export type SavedRow = Omit<Row, 'version'>;

/** Value stored in the deadline field of a key that never expires. */
const NO_DEADLINE = 0n;

/** Collects rows in any order, and writes them to the backup's data files (parts). Calls of `add` may overlap. */
export class PartWriter {
  readonly parts: Part[] = [];
  /** Buffer whose first `bytes` are the next part. */
  private buffer: Buffer | undefined;
  /** Buffer of a written part. A new one for each part would outlive the quick garbage collections, and so pile up. */
  private spare: Buffer | undefined;
  private keyCount = 0;
  private bytes = 0;

  constructor(
    private readonly folder: BackupFolder,
    private readonly partBytes: number,
  ) {}

  async add(rows: readonly SavedRow[]): Promise<void> {
    const to = new ByteWriter();
    for (const { key, value, deadline = NO_DEADLINE } of rows) to.blob(key).blob(value).int64(deadline);
    const page = to.lend();
    this.bufferFor(this.bytes + page.length).set(page, this.bytes);
    this.keyCount += rows.length;
    this.bytes += page.length;
    if (this.bytes >= this.partBytes) await this.flush();
  }

  /** Writes the collected rows to one data file of the backup. */
  async flush(): Promise<void> {
    if (this.keyCount === 0) return;
    const buffer = this.buffer as Buffer;
    const contents = buffer.subarray(0, this.bytes);
    const file = `${String(this.parts.length).padStart(6, '0')}.rows`;
    this.parts.push({ file, keyCount: this.keyCount, bytes: contents.length, sha256: sha256(contents) });
    this.buffer = undefined;
    this.keyCount = 0;
    this.bytes = 0;
    await this.folder.write(file, contents);
    this.spare = buffer;
  }

  /** Returns the buffer of the next part, with room for `size` bytes. The last page of a part goes beyond `partBytes`. */
  private bufferFor(size: number): Buffer {
    if (this.buffer === undefined) [this.buffer, this.spare] = [this.spare, undefined];
    if (this.buffer !== undefined && this.buffer.length >= size) return this.buffer;
    const larger = Buffer.allocUnsafeSlow(2 * Math.max(size, this.partBytes));
    this.buffer?.copy(larger, 0, 0, this.bytes);
    return (this.buffer = larger);
  }
}

/**
 * Reads a data file of a backup and checks its checksum.
 * @throws {BadFile} if the file differs from its entry in the manifest
 */
export async function readPart(folder: BackupFolder, part: Part): Promise<IterableIterator<SavedRow>> {
  return rowsOf(await checkedPart(folder, part));
}

/** Yields the checked contents of parts in order, and reads ahead. @throws {BadFile} */
export async function* readParts(
  folder: BackupFolder,
  parts: readonly Part[],
  onProgress?: OnProgress,
): AsyncGenerator<CheckedPart> {
  let index = 0;
  for await (const checked of readAhead(parts, (part) => checkedPart(folder, part))) {
    onProgress?.({ phase: 'verifying', fraction: ++index / parts.length });
    yield checked;
  }
}

/** Yields the rows of each part. @throws {BadFile} */
export async function* readRows(
  folder: BackupFolder,
  parts: readonly Part[],
  onProgress?: OnProgress,
): AsyncGenerator<SavedRow[]> {
  for await (const checked of readParts(folder, parts, onProgress)) yield [...rowsOf(checked)];
}

async function checkedPart(folder: BackupFolder, part: Part): Promise<CheckedPart> {
  const { file, bytes } = part;
  const contents = await readFile(folder, file);
  if (contents.length !== bytes) throw new BadFile(file, `has ${contents.length} bytes instead of ${bytes}`);
  if (sha256(contents) !== part.sha256) throw new BadFile(file, 'has a wrong checksum');
  return { file, contents };
}

function* rowsOf({ file, contents }: CheckedPart): Generator<SavedRow> {
  const from = new ByteReader(contents, file);
  while (!from.isAtEnd) {
    const [key, value, deadline] = [from.blob(), from.blob(), from.int64()];
    yield { key, value, deadline: deadline === NO_DEADLINE ? undefined : deadline };
  }
}
