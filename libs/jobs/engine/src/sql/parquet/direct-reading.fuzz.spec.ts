// A query must give the same rows whether DuckDB reads a Parquet file, or Synod does. See Pebble's metamorphic tests.
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { IN_CAMPAIGN } from '@synod/harness';
import { literal } from '../sql-text';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../testing/query-bench';
import { ARROW, type Chunk, column, type Element, parquetFile, type TestColumn } from './testing/parquet-files';
import { JSON_TYPE, listOf, mapOf, randomColumn, type RandomType, SCALARS, structOf } from './testing/random-columns';
import { answerOf, type Way } from './testing/ways';

const ROWS = 12;
/** Number of columns in a file. Few, because Synod reads the whole file if one of them needs it. */
const WIDTH = 3;

/** Origin of a file: a writer with false statistics, a trusted writer, or DuckDB. An impostor is careless under a trusted name. */
type Writer = 'careless' | 'Arrow' | 'DuckDB' | 'impostor';

interface Sample {
  readonly columns: readonly TestColumn[];
  readonly writer: Writer;
  readonly hasIndexes: boolean;
}

function samplesOf(types: readonly fc.Arbitrary<RandomType>[]): fc.Arbitrary<Sample> {
  return fc.record({
    columns: fc.tuple(...types.map((type, at) => type.chain((it) => randomColumn(`c${at}`, it, ROWS)))),
    writer: fc.constantFrom('careless', 'Arrow', 'DuckDB'),
    hasIndexes: fc.boolean(),
  });
}

function nested(scalar: RandomType): fc.Arbitrary<RandomType> {
  return fc.constantFrom(scalar, scalar, scalar, listOf(scalar), structOf(scalar, listOf(scalar)));
}

/** Narrows the bounds to one value, and denies the nulls. */
function falsify({ statistics }: Chunk): void {
  if (statistics?.min_value !== undefined)
    Object.assign(statistics, { max_value: statistics.min_value, null_count: 0n });
}

/** Reports whether the order of the physical values, which the statistics of a test file have, differs from the true order. */
function hasOtherOrder({ type, converted_type: older = 'UTF8', logical_type: newer }: Element): boolean {
  return older.startsWith('UINT') || newer?.type === 'FLOAT16' || (older === 'DECIMAL' && type!.endsWith('BYTE_ARRAY'));
}

/** Returns a query whose filters DuckDB pushes into the scan, where statistics may skip rows. */
function probes(names: readonly string[]): string {
  const selects = names.flatMap((name) => {
    const tests = [0, 7].flatMap((id) =>
      ['=', '>', '<='].map((is) => `${is} (SELECT ${name} FROM t WHERE id = ${id})`),
    );
    return [
      ...[...tests, 'IS NULL'].map((test) => `SELECT list(id ORDER BY id) FROM t WHERE ${name} ${test}`),
      `SELECT [count(${name}), count(DISTINCT ${name})] FROM t`,
      `SELECT [id] FROM t ORDER BY ${name} DESC, id LIMIT 1`,
    ];
  });
  return `SELECT ${selects.map((select, at) => `(${select}) AS p${at}`).join(', ')}`;
}

whereDuckDbIs('random Parquet files', () => {
  const folder = folderForEachTest();
  const file = (): string => path.join(folder(), 'a.parquet');

  async function write({ columns, writer, hasIndexes }: Sample): Promise<void> {
    const ids = column('id', { type: 'INT32' }, [...Array(ROWS).keys()]);
    const isOrdered = columns.every(({ elements }) => !elements.some(hasOtherOrder));
    const correct = (chunk: Chunk, element: Element): void => void (hasOtherOrder(element) && delete chunk.statistics);
    const options =
      writer === 'careless' || writer === 'impostor'
        ? { change: falsify, hasIndexes, writer: writer === 'impostor' ? ARROW : 'unknown' }
        : { change: correct, hasIndexes: hasIndexes && isOrdered, writer: ARROW };
    writeFileSync(file(), parquetFile([ids, ...columns], { ...options, rowGroupSize: 5 }));
    if (writer !== 'DuckDB') return;
    await writeParquet(`${file()}.new`, `FROM read_parquet(${literal(file())})`);
    renameSync(`${file()}.new`, file());
  }

  /** Only a result with NaN or an infinite number may fail. */
  async function outcomeOf(way: Way, query: string | undefined): Promise<unknown> {
    return answerOf(way, { files: file() }, query).then(
      ({ rows }) => rows,
      (error: Error) => (/has the value (NaN|-?Infinity)/.test(error.message) ? 'not finite' : Promise.reject(error)),
    );
  }

  async function expectSameAnswers(sample: Sample, way: Way): Promise<void> {
    await write(sample);
    const rows = await outcomeOf('direct', 'FROM t ORDER BY id');
    expect(await outcomeOf(way, 'FROM t ORDER BY id')).toEqual(rows);
    if (rows !== 'not finite') expect(rows).toEqual(await outcomeOf('direct', undefined));
    const query = probes(sample.columns.map(({ elements }) => elements[0]!.name));
    expect(await outcomeOf('direct', query)).toEqual(await outcomeOf(way, query));
  }

  function check(types: readonly fc.Arbitrary<RandomType>[], way: Way, seed: number): Promise<void> {
    const property = fc.asyncProperty(samplesOf(types), (sample) => expectSameAnswers(sample, way));
    return Promise.resolve(
      fc.assert(property, { seed, numRuns: IN_CAMPAIGN ? 20 : way === 'map' ? 1 : 2, endOnFailure: true }),
    );
  }

  const groups = Array.from({ length: Math.ceil(SCALARS.length / WIDTH) }, (_, at) => at);

  it.each(groups)('give the same answers with and without a map, for group %i of the types', (at) =>
    check(SCALARS.slice(WIDTH * at, WIDTH * (at + 1)).map(nested), 'map', at),
  );

  // After a `map`, nothing tells a map or a JSON object from a struct.
  it.each([1, 502, 503])('give the same answers with and without a filter, also for maps and JSON: seed %i', (seed) => {
    const scalars = fc.constantFrom(...SCALARS);
    return check([scalars, scalars.map(mapOf), fc.constant(JSON_TYPE)], 'filter', seed);
  });

  it('show a planted fault: false statistics that Synod trusts', async () => {
    const [sample] = await fc.sample(samplesOf([fc.constant(SCALARS[0]!)]), { seed: 1, numRuns: 1 });
    await expectSameAnswers({ ...sample!, writer: 'careless' }, 'map');
    await expect(expectSameAnswers({ ...sample!, writer: 'impostor' }, 'map')).rejects.toThrow(/toEqual|query failed/);
  });
});
