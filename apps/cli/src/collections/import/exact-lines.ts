import { crc32 } from 'node:zlib';

const PAGE_BITS = 16;
const PAGE_LINES = 2 ** PAGE_BITS;

/**
 * Lines that the check has found to be the stored JSON of their records, as those of an export are. A later read only parses them.
 * Each is known by its checksum, so a line that has changed in the file meanwhile is checked again. That takes four bytes for each line.
 */
export class ExactLines {
  /** Checksum of each record of the file; zero if the record is not exact. */
  private readonly pages: Uint32Array[] = [];

  /** @param index position of the record in its file */
  add(index: number, text: string): void {
    (this.pages[index >>> PAGE_BITS] ??= new Uint32Array(PAGE_LINES))[index % PAGE_LINES] = crc32(text);
  }

  has(index: number, text: string): boolean {
    const checksum = this.pages[index >>> PAGE_BITS]?.[index % PAGE_LINES] ?? 0;
    return checksum !== 0 && checksum === crc32(text);
  }
}
