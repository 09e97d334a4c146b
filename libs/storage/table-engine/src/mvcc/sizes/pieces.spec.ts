import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { openDisk, systemTimers } from '@synod/runtime';
import { TableStore } from '../../tables/table-store';
import { bisect, totalBytes } from './pieces';
import { Versions } from '../versions';
import { surveyRange } from './survey';

/** Returns a size estimator that counts one megabyte for each of the given keys. */
const measureOf = (keys: readonly Buffer[]) => async (from: Buffer, to: Buffer | undefined) =>
  1e6 * keys.filter((key) => key.compare(from) >= 0 && (to === undefined || key.compare(to) < 0)).length;

it('the pieces of any range ascend within the range, and their sizes add up', async () => {
  const aKey = fc.array(fc.constantFrom(0, 1, 0x80, 0xff), { maxLength: 3 }).map((digits) => Buffer.from(digits));
  const property = fc.property(aKey, fc.option(aKey, { nil: undefined }), fc.array(aKey), async (start, end, keys) => {
    const measure = measureOf(keys);
    const pieces = await bisect(start, end, 2e6, measure);
    const cuts = pieces.slice(1).map((piece) => piece.start);
    expect(
      cuts.every((cut, at) => cut.compare(cuts[at - 1] ?? start) > 0 && (end === undefined || cut.compare(end) < 0)),
    ).toBe(true);
    expect(totalBytes(pieces)).toBe(await measure(start, end));
  });
  await fc.assert(property, { numRuns: 40 });
});

const longKey = (last: number): Buffer => Buffer.concat([Buffer.alloc(1_023, 1), Buffer.of(last)]);

it.each([
  ['keys above ff ff', Buffer.of(), undefined, [1, 2, 3].map((last) => Buffer.of(0xff, 0xff, last)), [1, 1, 1]],
  ['keys after a start of the greatest length', longKey(1), Buffer.of(9), [Buffer.of(2), Buffer.of(3)], [1, 1]],
  ['keys beside an indivisible piece', longKey(0), longKey(8), [1, 1, 1, 5, 6].map(longKey), [3, 1, 1]],
])('bisection separates %s', async (_, start, end, keys, megabytes) => {
  const pieces = await bisect(start, end, 1e6, measureOf(keys));
  expect(pieces.map(({ bytes }) => bytes / 1e6).filter((size) => size > 0)).toEqual(megabytes);
});

it.each([100, 600])('a survey that reads 100 of 12,000 rows of %i bytes finds even pieces', async (valueBytes) => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-survey-'));
  const versions = new Versions(Buffer.of(7));
  const keys = Array.from({ length: 12_000 }, (_, index) =>
    Buffer.from(`orders/2026/${String(index).padStart(8, '0')}`),
  );
  const bytes = keys.length * (20 + valueBytes);
  const store = await TableStore.open({ disk: openDisk(folder), timers: systemTimers, folder: 'tables' });
  try {
    store.transaction((transaction) =>
      keys.forEach((key) => versions.put(transaction, key, 1n, Buffer.alloc(valueBytes))),
    );
    await store.flush();
    const [start, end] = [Buffer.from('orders/'), Buffer.from('orders0')];
    const pieces = await surveyRange(versions, store, { start, end, limit: 100, pieceBytes: bytes / 4 });
    expect(pieces[0]?.start).toEqual(start);
    expect(Math.abs(totalBytes(pieces) / bytes - 1)).toBeLessThan(0.2);
    const firstRows = [...pieces.map((piece) => keys.findIndex((key) => key.compare(piece.start) >= 0)), keys.length];
    expect(Math.max(...pieces.map((_, at) => firstRows[at + 1]! - firstRows[at]!))).toBeLessThan(keys.length / 3);
  } finally {
    await store.close();
    rmSync(folder, { recursive: true });
  }
});
