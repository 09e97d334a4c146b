import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { frozenFile, rowsIn } from '../testing/frozen-files';

describe('the check of an LMDB file before it is read', () => {
  let folder: string;
  let file: string;

  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'synod-store-'));
    file = path.join(folder, 'data.mdb');
  });
  afterEach(() => rm(folder, { recursive: true }));

  const countRows = (): Promise<number> => rowsIn(folder).then((rows) => rows.length);

  /** Writes a file with several transactions, so that both file headers are in use. */
  const fill = (): Promise<void> => writeFile(file, frozenFile('churned'));

  /** Returns the offset of the root page of the data tree, according to the current file header. */
  async function rootOffset(): Promise<number> {
    const bytes = await readFile(file);
    const head = bytes.readBigUInt64LE(4_096 + 152) > bytes.readBigUInt64LE(152) ? 4_096 : 0;
    return Number(bytes.readBigUInt64LE(head + 136)) * 4_096;
  }

  async function flip(offset: number, bits: number): Promise<void> {
    const bytes = await readFile(file);
    bytes[offset]! ^= bits;
    await writeFile(file, bytes);
  }

  it('accepts a new or used file, but no missing or empty one', async () => {
    await expect(countRows()).rejects.toMatchObject({ kind: 'corrupt' });
    await writeFile(file, '');
    await expect(countRows()).rejects.toMatchObject({ kind: 'corrupt' });
    await writeFile(file, frozenFile('no-rows'));
    expect(await countRows()).toBe(0);
    await fill();
    expect(await countRows()).toBe(3_429);
  });

  it.each([
    ['magic of the first header', 24, 0x55],
    ['magic of the second header', 4_096 + 24, 0x55],
    ['kind of the first header', 18, 0x08],
    ['page size', 49, 0x10],
    ['page size of the second header', 4_096 + 49, 0x10],
    ['version of one header', 28, 0x01],
  ])('is refused with the place when bits have changed in the %s', async (_, offset, bits) => {
    await fill();
    await flip(offset, bits);
    await expect(countRows()).rejects.toMatchObject({
      kind: 'corrupt',
      message: expect.stringMatching(/store: .*data\.mdb is corrupt at offset \d+/) as string,
    });
  });

  it.each([
    ['number', 0],
    ['kind', 18],
  ])('is refused when the %s of a root page has changed', async (_, at) => {
    await fill();
    await flip((await rootOffset()) + at, 0x07);
    await expect(countRows()).rejects.toThrow('no root page begins there');
  });

  it('rejects a file that ends before a root or within its header', async () => {
    await fill();
    await truncate(file, Math.max(2 * 4_096, await rootOffset()));
    await expect(countRows()).rejects.toThrow('is beyond the end of the file');
    await truncate(file, 100);
    await expect(countRows()).rejects.toThrow('ends within its header');
  });

  it('rejects a file with shorter page headers, and names the release that converts it', async () => {
    await writeFile(file, frozenFile('no-rows').subarray(8));
    await expect(countRows()).rejects.toMatchObject({
      kind: 'failed-precondition',
      message: expect.stringContaining('start release 0.5.0 once') as string,
    });
  });

  it('rejects a file of another version of LMDB', async () => {
    await fill();
    for (const head of [0, 4_096]) await flip(head + 28, 0x01);
    await expect(countRows()).rejects.toMatchObject({ kind: 'failed-precondition' });
  });
});
