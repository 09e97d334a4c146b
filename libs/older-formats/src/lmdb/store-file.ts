import { endianness } from 'node:os';
import { SynodError } from '@synod/runtime';
import { HEADER_BYTES, kindOf, type LmdbFile, PAGE, wordAt, type Head } from './lmdb-file';

const VERSION = 2;
const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 65_536;
/** Maximum number of pages in a store file: 8 TiB with pages of 4 KiB. A file header with a larger number counts as corrupt. */
const PAGES_MAX = 2 ** 31;

/**
 * Checks both file headers and their root pages, and returns the header of the newest version.
 * @throws {SynodError} `corrupt`, with file and offset; `failed-precondition` if another variant of LMDB wrote the file
 */
export function currentHead(file: LmdbFile): Head {
  if (endianness() === 'BE' || file.hasShortHeaders) {
    throw new SynodError(
      'failed-precondition',
      `store: ${file.name} has the layout of a 32-bit, big-endian or custom build of LMDB, which this release cannot read: start release 0.5.0 once on this folder, to convert it`,
    );
  }
  const first = file.head(0);
  const { pageBytes } = first;
  const isPageSize = pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX && (pageBytes & (pageBytes - 1)) === 0;
  if (!isPageSize) throw file.corruptionAt(48, `a page of ${pageBytes} bytes is not possible`);
  const second = file.head(pageBytes);
  if (second.pageBytes !== pageBytes)
    throw file.corruptionAt(pageBytes + 48, 'its two headers name different page sizes');
  if (first.version !== second.version) throw file.corruptionAt(28, 'its two headers name different versions');
  if (first.version !== VERSION) {
    throw new SynodError(
      'failed-precondition',
      `store: ${file.name} has version ${first.version} of LMDB's format, this release reads ${VERSION}: start the release that wrote it`,
    );
  }
  // LMDB writes the two headers in turn, so their transaction numbers differ by at most 1. If they differ by more, one of the numbers is
  // corrupt, and the newest version is unknown.
  if (Math.abs(first.transaction - second.transaction) > 1) {
    throw file.corruptionAt(
      152,
      `its two headers are from transactions ${first.transaction} and ${second.transaction}`,
    );
  }
  const head = second.transaction > first.transaction ? second : first;
  if (head.lastPage > PAGES_MAX) throw file.corruptionAt(head.offset + 144, `its header counts ${head.lastPage} pages`);
  for (const { root } of [head.free, head.data]) if (root !== undefined) checkRoot(file, root, pageBytes);
  return head;
}

function checkRoot(file: LmdbFile, root: number, pageBytes: number): void {
  const offset = root * pageBytes;
  if (offset + pageBytes > file.size)
    throw file.corruptionAt(offset, `its root page ${root} is beyond the end of the file`);
  const header = Buffer.alloc(HEADER_BYTES);
  file.read(header, offset);
  const kind = kindOf(header);
  if (wordAt(header, 0) !== root || (kind !== PAGE.branch && kind !== PAGE.leaf)) {
    throw file.corruptionAt(offset, 'no root page begins there');
  }
}
