import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Draws } from '@synod/simulation';
import { flipBits, remains } from './bit-flips';

it('a flip changes one bit of a file, and remains until the file is replaced or removed', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-flips-'));
  try {
    for (const [name, size] of Object.entries({ a: 1, b: 100, c: 5_000, empty: 0 }))
      writeFileSync(path.join(folder, name), Buffer.alloc(size));
    const flips = flipBits(folder, 4, new Draws(1, 'test', ''));
    const bitsOf = (file: string): string => [...readFileSync(file)].map((byte) => byte.toString(2)).join('');
    expect(flips.map(({ file }) => bitsOf(file).replaceAll('0', ''))).toEqual(['1', '1', '1']);
    const [replaced, removed] = flips;
    writeFileSync(replaced!.file, Buffer.alloc(5_000));
    rmSync(removed!.file);
    expect(flips.map(remains)).toEqual([false, false, true]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
