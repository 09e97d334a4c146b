import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { definePipeline } from '../../api/pipeline';
import { runLocal } from '../../local/run-local';
import { column, type Element, int96, parquetFile } from '../../sql/parquet/testing/parquet-files';
import { folderForEachTest } from '../../sql/testing/query-bench';

const folder = folderForEachTest();
const time = (unit: 'MILLIS' | 'MICROS' | 'NANOS', isAdjustedToUTC = true): Omit<Element, 'name'> => ({
  type: 'INT64',
  logical_type: { type: 'TIMESTAMP', unit, isAdjustedToUTC },
});

/** Returns the values of a declared column, and the number of bad records. */
async function declared(
  type: 'timestamp' | 'utc-timestamp' | 'number',
  element: Omit<Element, 'name'>,
  data: readonly unknown[],
): Promise<[unknown[], number]> {
  const files = path.join(folder(), 'a.parquet');
  writeFileSync(files, parquetFile([column('x', element, data)]));
  const values: unknown[] = [];
  const pipeline = definePipeline({ onError: 'skip' }, ({ read }) =>
    read({ files, columns: { x: type } })
      .filter(({ x }) => values.push(x) < 0)
      .write({ collection: 'out' }),
  );
  const { skipped } = await runLocal(pipeline);
  return [values, skipped.length];
}

const MS = Date.parse('2026-01-02T03:04:05.678Z');

it.each([
  ['timestamp', time('MICROS'), [BigInt(MS) * 1_000n, -1_000n, 1n]],
  ['timestamp', time('NANOS'), [BigInt(MS) * 1_000_000n, -1_000_000n, -1n]],
  ['utc-timestamp', time('MICROS', false), [BigInt(MS) * 1_000n, -1_000n, 1n]],
  ['timestamp', { type: 'INT96' }, [BigInt(MS) * 1_000_000n, -1_000_000n, 1n].map(int96)],
] as const)(
  'a column declared as %s gives Dates, and a finer time is a bad record: %j',
  async (type, element, data) => {
    expect(await declared(type, element, data)).toEqual([[new Date(MS), new Date(-1)], 1]);
  },
);

it('rows do not share a Date of a dictionary', async () => {
  const [values] = await declared('timestamp', time('MILLIS'), Array(100).fill(BigInt(MS)));
  expect(values).toEqual(Array(100).fill(new Date(MS)));
  expect(new Set(values).size).toBe(100);
});

it('a decimal that is declared as a number is the nearest double', async () => {
  const element = { type: 'INT64', converted_type: 'DECIMAL', precision: 15, scale: 2 } as const;
  expect(await declared('number', element, [114n, -999_999_999_999_999n])).toEqual([[1.14, -9999999999999.99], 0]);
});
