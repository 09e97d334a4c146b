import { mkdtemp, open, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { RootDatabase } from 'lmdb';
import { openLmdb, readLmdb } from './lmdb-rows';
import { checkStorePages } from './store-check';
import { currentHead, openStoreFile } from './store-file';
import { TreeCheck } from './tree-check';

const PAGE_BYTES = 4_096;

/** Page numbers of a store file's latest version, grouped by page type. */
interface Pages {
  readonly branch: readonly number[];
  readonly leaf: readonly number[];
  readonly overflow: readonly number[];
  readonly free: readonly number[];
}

describe('checkStorePages', () => {
  let folder: string;
  let file: string;
  let whole: Buffer;
  let pages: Pages;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'synod-pages-'));
    file = path.join(folder, 'data.mdb');
    const store = openLmdb(folder);
    for (let round = 0; round < 4; round++) await fill(store, round);
    await store.close();
    whole = await readFile(file);
    pages = listPages();
  });
  beforeEach(() => writeFile(file, whole));
  afterAll(() => rm(folder, { recursive: true }));

  /** Builds a test B-tree with two branch levels and some overflow pages, using puts and deletes. */
  async function fill(store: RootDatabase<Buffer, Buffer>, round: number): Promise<void> {
    await store.batch(() => {
      for (let key = 0; key < 4_000; key++) {
        const name = Buffer.from(`${'k'.repeat(40)}${key}`);
        if (round > 0 && key % 7 === round) void store.remove(name);
        else void store.put(name, Buffer.alloc(key % 500 === round ? 10_000 : key % 97, round));
      }
    });
  }

  function listPages(): Pages {
    const found = { branch: [] as number[], leaf: [] as number[], overflow: [] as number[], free: [] as number[] };
    const store = openStoreFile(folder)!;
    const head = currentHead(store);
    const page = (number: number): void => {
      const kind = whole.readUInt16LE(number * PAGE_BYTES + 18) & 0x0f;
      (kind === 1 ? found.branch : kind === 2 ? found.leaf : found.overflow).push(number);
    };
    Array.from(new TreeCheck(store, head, head.data, { page }).steps());
    Array.from(new TreeCheck(store, head, head.free, { page: (number) => found.free.push(number) }).steps());
    store.close();
    return found;
  }

  async function overwrite(offset: number, bytes: Uint8Array): Promise<void> {
    const handle = await open(file, 'r+');
    await handle.write(bytes, 0, bytes.length, offset);
    await handle.close();
  }

  async function flip(offset: number, bits: number): Promise<void> {
    await overwrite(offset, Buffer.from([whole[offset]! ^ bits]));
  }

  const isNamed = (): Promise<void> =>
    expect(checkStorePages(folder)).rejects.toMatchObject({
      kind: 'corrupt',
      message: expect.stringMatching(/store: .*data\.mdb is corrupt at offset \d+: /) as string,
    });

  /**
   * Returns the offset of a node's header in the store file.
   * @param nth index of the node on its page
   */
  function nodeAt(page: number, nth: number): number {
    const offset = page * PAGE_BYTES + 24;
    return offset + whole.readUInt16LE(offset + 2 * nth);
  }

  it('a file written by LMDB passes', async () => {
    expect(pages.branch.length).toBeGreaterThan(2);
    expect(pages.overflow.length).toBeGreaterThan(2);
    expect(pages.free.length).toBeGreaterThan(0);
    await checkStorePages(folder);
  });

  it('a truncated file fails, wherever it ends', async () => {
    const last = Math.max(...pages.branch, ...pages.leaf, ...pages.overflow, ...pages.free);
    for (const bytes of [
      100,
      5_000,
      PAGE_BYTES * 2,
      (last * PAGE_BYTES) >> 1,
      last * PAGE_BYTES,
      last * PAGE_BYTES + 100,
    ]) {
      await truncate(file, bytes);
      await isNamed();
      await writeFile(file, whole);
    }
  });

  // The missing pages are free. LMDB includes them in the highest page number, although it has never written them.
  it('a file may end before its last counted page', async () => {
    const needed = Math.max(...pages.branch, ...pages.leaf, ...pages.overflow, ...pages.free) + 3;
    await truncate(file, needed * PAGE_BYTES);
    await checkStorePages(folder);
  });

  it.each(['branch', 'leaf', 'overflow', 'free'] as const)('a %s page of zeros fails', async (kind) => {
    await overwrite(pages[kind].at(-1)! * PAGE_BYTES, Buffer.alloc(PAGE_BYTES));
    await isNamed();
  });

  it.each(['branch', 'leaf'] as const)('a %s page with the contents of another page fails', async (kind) => {
    const [one, other] = [pages[kind].at(-1)!, pages[kind].at(-2)!];
    const foreign = Buffer.from(whole.subarray(other * PAGE_BYTES, (other + 1) * PAGE_BYTES));
    foreign.writeUInt32LE(one, 0);
    await overwrite(one * PAGE_BYTES, foreign);
    await isNamed();
  });

  it.each([
    ['where a node of a branch leads', () => nodeAt(pages.branch.at(-1)!, 2)],
    ['the size of a key in a branch', () => nodeAt(pages.branch.at(-1)!, 2) + 6],
    ['where a node of a leaf is', () => pages.leaf[5]! * PAGE_BYTES + 26],
    ['the size of a value', () => nodeAt(pages.leaf[5]!, 1)],
    ['the flags of a node', () => nodeAt(pages.leaf[5]!, 1) + 4],
    ['the first byte of a key', () => nodeAt(pages.leaf[5]!, 1) + 8],
    ['the count of nodes', () => pages.leaf[5]! * PAGE_BYTES + 20],
    ['how many pages an overflow takes', () => pages.overflow[0]! * PAGE_BYTES + 20],
    ['the transaction of a page', () => pages.leaf[5]! * PAGE_BYTES + 12],
    ['the list of free pages', () => nodeAt(pages.free.at(-1)!, 0) + 16 + 9],
  ])('are found when a bit has changed in %s', async (_, place) => {
    await flip(place(), 0x02);
    await isNamed();
  });

  it('an old version that claims to be the newest fails', async () => {
    const newest = whole.readUInt32LE(PAGE_BYTES + 152) > whole.readUInt32LE(152) ? PAGE_BYTES : 0;
    await flip(PAGE_BYTES - newest + 152, 0x40);
    await isNamed();
  });

  // LMDB crashes the process if it follows a corrupt page number beyond the end of the file. If the page check missed such a corruption,
  // this test would crash.
  it('LMDB can read every file that passed without crashing the process, whichever bit has changed', async () => {
    const used = [0, 1, ...pages.branch, ...pages.leaf, ...pages.overflow, ...pages.free];
    const copy = await mkdtemp(path.join(tmpdir(), 'synod-pages-'));
    let seed = 7;
    const below = (bound: number): number => (seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0) % bound;
    let found = 0;
    for (let round = 0; round < 60; round++) {
      // Change bits mostly in the first 64 bytes of a page, because they contain the page header and the list of nodes.
      await flip(used[below(used.length)]! * PAGE_BYTES + below(round % 3 === 0 ? PAGE_BYTES : 64), 1 << below(8));
      const corruption = await checkStorePages(folder).catch((error: unknown) => error);
      if (corruption !== undefined) found++;
      else {
        await readLmdb({ folder, scratch: copy }, ({ ascending, descending }) => [...ascending, ...descending]);
      }
      await writeFile(file, whole);
    }
    await rm(copy, { recursive: true });
    expect(found).toBeGreaterThan(25);
  });
});
