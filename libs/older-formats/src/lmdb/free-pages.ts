import { wordAt } from './lmdb-file';
import type { WalkedVersion } from './tree-reader';

/**
 * Checks that every page in a free list exists and is unused.
 *
 * The list is a count followed by entries, all 8-byte integers. An entry is a page number, or 0 for a reused page. The pair (−n, p) stands
 * for n consecutive pages starting at p.
 * @throws {SynodError} `corrupt`, with file and offset
 */
export function checkFreePages(list: Buffer, { file, head, used }: WalkedVersion): void {
  const words = list.length / 8;
  const count = list.length < 8 ? NaN : wordAt(list, 0);
  const corrupt = (what: string): Error =>
    file.corruptionAt(head.free.root! * head.pageBytes, `its list of free pages ${what}`);
  if (!Number.isInteger(words) || !(count < words))
    throw corrupt(`has ${list.length} bytes but names ${count} entries`);
  for (let index = 1; index <= count; index++) {
    let entry = Number(list.readBigInt64LE(index * 8));
    let pages = 1;
    if (entry < 0 && index < count) {
      pages = -entry;
      entry = Number(list.readBigInt64LE(++index * 8));
    }
    if (entry === 0) continue;
    if (entry < 2 || entry + pages - 1 > head.lastPage)
      throw corrupt(`names ${pages} pages from ${entry} on, which do not exist`);
    for (let page = entry; page < entry + pages; page++)
      if (used[page] === 1) throw corrupt(`names page ${page}, which is in use`);
  }
}
