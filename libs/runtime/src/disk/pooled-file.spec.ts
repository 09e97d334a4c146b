import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DiskFile } from './disk';
import { FilePool } from './pooled-file';

it('twenty files share three descriptors, and each read finds its own file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-pool-'));
  const pool = new FilePool(3);
  const files: DiskFile[] = [];
  try {
    for (let index = 0; index < 20; index++) {
      writeFileSync(join(folder, `${index}`), Buffer.of(0, index));
      files.push(await pool.open(join(folder, `${index}`)));
    }
    const target = Buffer.alloc(4);
    for (const [index, file] of files.entries()) expect([file.readInto(1, target), target[0]]).toEqual([1, index]);
    expect(pool.holders.size).toBe(3);

    rmSync(join(folder, '0'));
    expect(() => files.shift()!.readInto(0, target)).toThrow('ENOENT');

    const reads = files.map((file) => file.read(1, 4));
    await Promise.all(files.map((file) => file.close()));
    expect(await Promise.all(reads)).toEqual(files.map((_, index) => Buffer.of(index + 1)));
    expect(pool.holders.size).toBe(0);
    expect(() => files[0]!.readInto(0, target)).toThrow('EBADF');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
