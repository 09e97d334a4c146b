import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { SpaceReclaimer } from './space-reclaimer';

const ROW_BYTES = 32 << 10;
const KEYS = Array.from({ length: 200 }, (_, index) => Buffer.from(`row/${1_000 + index}`));

it.each([
  { place: 'the journal', writeBufferSize: 64 << 20 },
  { place: 'many tables', writeBufferSize: 1 << 20 },
])('removed rows in $place leave the disk, but a few removals cause no compaction', async ({ writeBufferSize }) => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-reclaim-'));
  const rowsOnDisk = (): number =>
    Math.floor(readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0) / ROW_BYTES);
  const db = new ClassicLevel<Uint8Array, Buffer>(folder, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    compression: false,
    writeBufferSize,
  });
  const compactRange = jest.spyOn(db, 'compactRange');
  const reclaimer = new SpaceReclaimer(db, Buffer.from('row/1100+'), 1 << 20);
  const remove = async (keys: readonly Buffer[]): Promise<void> => {
    const freedBytes = keys.reduce((sum, key) => sum + reclaimer.estimate(key, { get: () => db.getSync(key) }), 0);
    await db.batch(keys.map((key) => ({ type: 'del', key })));
    await reclaimer.reclaim(freedBytes);
  };
  try {
    for (const key of KEYS) await db.put(key, Buffer.alloc(ROW_BYTES));
    await remove(KEYS.slice(0, 10));
    expect(compactRange).not.toHaveBeenCalled();
    await remove(KEYS.slice(10, 180));
    expect(rowsOnDisk()).toBe(20);
    expect(await db.keys().all()).toEqual(KEYS.slice(180));
  } finally {
    await db.close();
    rmSync(folder, { recursive: true });
  }
});
