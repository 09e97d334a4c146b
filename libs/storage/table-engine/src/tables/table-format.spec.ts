import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDisk, systemCompression } from '@synod/runtime';
import { Faults } from './faults';
import { DEFAULT_SIZES } from './sizes';
import { TableFolder } from './table-folder';
import { View } from './view';

const keyOf = (index: number): Buffer => Buffer.from(`row/${String(index).padStart(3, '0')}`);

// Commit 6f555e8f wrote the first sample. The others have the same rows in formats 2 and 3. None ever changes.
// The older run has the rows 0 to 199. The newer run removes every tenth row below
// 100, and adds the rows 200 to 219.
describe.each([
  ['shadows', undefined],
  ['compressed', 'deflate'],
  ['zstd', 'zstd'],
])('the frozen tables of %s.tar.gz', (name, codec) => {
  let root: string;
  let folder: TableFolder;

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'synod-test-'));
    execFileSync('tar', ['-xzf', join(__dirname, `../../testdata/${name}.tar.gz`), '-C', root]);
    folder = new TableFolder(openDisk(root), 'tables', new Faults(root, () => undefined), {
      sizes: DEFAULT_SIZES,
      compression: systemCompression,
      pause: () => Promise.resolve(),
    });
    await folder.open('read-only');
  });

  afterAll(async () => {
    await folder.close();
    rmSync(root, { recursive: true });
  });

  it('every row has its value, and the removed rows are absent', () => {
    expect(folder.runs.map((run) => run.tables[0]?.summary.stored?.codec)).toEqual([codec, codec]);
    const view = new View([], folder.runs);
    for (let index = 0; index < 220; index++)
      expect(view.get(keyOf(index))).toEqual(index < 100 && index % 10 === 0 ? undefined : Buffer.alloc(600, index));
  });

  it('the garbage lies at the removed rows, and not at the added ones', () => {
    const garbageIn = (from: number, to: number): number | undefined =>
      folder.runs[0]?.shadowedIn({ start: keyOf(from), end: keyOf(to) });
    // A row takes 613 bytes, and its tombstone 13.
    expect([garbageIn(0, 40), garbageIn(40, 100), garbageIn(100, 220)]).toEqual([4 * 626, 6 * 626, 0]);
  });
});
