import { setImmediate } from 'node:timers/promises';
import { checkFreePages } from './free-pages';
import type { LmdbFile } from './lmdb-file';
import { currentHead, openStoreFile } from './store-file';
import { TreeCheck, type TreeVisitor } from './tree-check';

/** Maximum time that `checkTree` blocks the event loop, in milliseconds. */
const TURN_MS = 10;
/** Number of bytes per read. */
const READ_AHEAD_BYTES = 4 << 20;

/**
 * Checks all pages of the newest version in a store file. The store must not be open.
 *
 * The check finds missing, misplaced and inconsistent pages. A changed byte in a key or a value may remain undetected.
 *
 * Invariant `pages-are-whole`: a file that passes the check contains every page of its trees.
 * @param folder folder of the store; a missing or empty file passes
 * @throws {SynodError} `corrupt`, with file and offset; `failed-precondition` if another version of LMDB wrote the file
 */
export async function checkStorePages(folder: string): Promise<void> {
  const file = openStoreFile(folder);
  try {
    if (file !== undefined) await checkAllPages(file);
  } finally {
    file?.close();
  }
}

async function checkAllPages(file: LmdbFile): Promise<void> {
  const head = currentHead(file);
  await readAhead(file);
  const used = new Uint8Array(head.lastPage + 1);
  const page: TreeVisitor['page'] = (number, count) => {
    for (let each = number; each < number + count; each++) {
      if (used[each] === 1) throw file.corruptionAt(each * head.pageBytes, `its trees name page ${each} twice`);
      used[each] = 1;
    }
  };
  const free: Buffer[] = [];
  await checkTree(new TreeCheck(file, head, head.data, { page }));
  await checkTree(new TreeCheck(file, head, head.free, { page, value: (value) => free.push(Buffer.from(value)) }));
  for (const list of free) checkFreePages(list, { file, head, used });
}

async function checkTree(check: TreeCheck): Promise<void> {
  let began = performance.now();
  for (const steps = check.steps(); steps.next().done !== true;) {
    if (performance.now() - began < TURN_MS) continue;
    await setImmediate();
    began = performance.now();
  }
  check.checkCounts();
}

async function readAhead(file: LmdbFile): Promise<void> {
  const chunk = Buffer.alloc(READ_AHEAD_BYTES);
  for (let offset = 0; file.read(chunk, offset) === chunk.length; offset += chunk.length) await setImmediate();
}
