import { mkdtemp, open, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { frozenFile, rowsIn } from '../testing/frozen-files';
import { kindOf, LmdbFile, PAGE, type Tree } from './lmdb-file';
import { currentHead } from './store-file';
import { TreeReader } from './tree-reader';

const PAGE_BYTES = 4_096;

/** Page numbers of a store file's latest version, grouped by page type. */
interface Pages {
  readonly branch: readonly number[];
  readonly leaf: readonly number[];
  readonly overflow: readonly number[];
  readonly free: readonly number[];
}

describe('the check of the pages of an LMDB file', () => {
  let folder: string;
  let file: string;
  let whole: Buffer;
  let pages: Pages;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'synod-pages-'));
    file = path.join(folder, 'data.mdb');
    whole = frozenFile('churned');
    await writeFile(file, whole);
    pages = listPages();
  });
  beforeEach(() => writeFile(file, whole));
  afterAll(() => rm(folder, { recursive: true }));

  const kindOfPage = (page: number): number => kindOf(whole.subarray(page * PAGE_BYTES));

  function listPages(): Pages {
    const store = LmdbFile.open(file);
    const head = currentHead(store);
    const pagesOf = (tree: Tree): number[] => {
      const used = new Uint8Array(head.lastPage + 1);
      Array.from(new TreeReader({ file: store, head, used }, tree, 'ascending').rows());
      // Only the first page of a large value has a header.
      return [...used.keys()].filter((page) => used[page] === 1 && whole.readUInt32LE(page * PAGE_BYTES) === page);
    };
    const [data, free] = [pagesOf(head.data), pagesOf(head.free)];
    store.close();
    const ofKind = (kind: number): number[] => data.filter((page) => kindOfPage(page) === kind);
    return { branch: ofKind(PAGE.branch), leaf: ofKind(PAGE.leaf), overflow: ofKind(PAGE.overflow), free };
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
    expect(rowsIn(folder)).rejects.toMatchObject({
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
    await rowsIn(folder);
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
    await rowsIn(folder);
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
    [
      'the list of free pages',
      () =>
        nodeAt(
          pages.free.findLast((page) => kindOfPage(page) === PAGE.leaf)!,
          0,
        ) +
        16 +
        9,
    ],
  ])('are found when a bit has changed in %s', async (_, place) => {
    await flip(place(), 0x02);
    await isNamed();
  });

  it('an old version that claims to be the newest fails', async () => {
    const newest = whole.readUInt32LE(PAGE_BYTES + 152) > whole.readUInt32LE(152) ? PAGE_BYTES : 0;
    await flip(PAGE_BYTES - newest + 152, 0x40);
    await isNamed();
  });

  it('a changed bit is found, or changes at most one row, wherever it is', async () => {
    const linesIn = async (): Promise<string[]> =>
      (await rowsIn(folder)).map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);
    const sound = await linesIn();
    const used = [0, 1, ...pages.branch, ...pages.leaf, ...pages.overflow, ...pages.free];
    let seed = 7;
    const below = (bound: number): number => (seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0) % bound;
    let found = 0;
    for (let round = 0; round < 60; round++) {
      // Change bits mostly in the first 64 bytes of a page, because they contain the page header and the list of nodes.
      await flip(used[below(used.length)]! * PAGE_BYTES + below(round % 3 === 0 ? PAGE_BYTES : 64), 1 << below(8));
      const outcome = await linesIn().catch((error: Error) => error);
      if (Array.isArray(outcome)) {
        expect(outcome).toHaveLength(sound.length);
        expect(outcome.filter((line, index) => line !== sound[index]).length).toBeLessThanOrEqual(1);
      } else {
        expect(outcome).toMatchObject({ kind: 'corrupt' });
        found++;
      }
      await writeFile(file, whole);
    }
    expect(found).toBeGreaterThan(25);
  });
});
