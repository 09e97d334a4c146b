import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { DEFAULT_SETTINGS } from '../../settings/settings';
import { sample } from '../../testing/read-records';
import { inspectFile, type PassedFile } from './passed-file';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../testing/query-bench';
import {
  ARROW,
  bigEndian,
  type Chunk,
  column,
  type Element,
  type FileOptions,
  int96,
  parquetFile,
  SPARK,
  type TestColumn,
} from './testing/parquet-files';
import { answerOf } from './testing/ways';

const TEXT = { type: 'BYTE_ARRAY', converted_type: 'UTF8' } as const;
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const nanosOf = (text: string): bigint => Temporal.Instant.from(text).epochNanoseconds;

whereDuckDbIs('a Parquet file that goes straight into a query', () => {
  const folder = folderForEachTest();
  const file = (): string => path.join(folder(), 'a.parquet');
  const write = (only: TestColumn, options?: FileOptions): void => writeFileSync(file(), parquetFile([only], options));
  const over = (query: string, columns?: object, onError: 'fail' | 'skip' = 'fail') =>
    answerOf('direct', { files: folder(), ...(columns && { columns }) }, query, { onError });
  const direct = (...rows: object[]): object => ({ rows, isDirect: true, skipped: 0 });
  const bySynod = (...rows: object[]): object => ({ rows, isDirect: false, skipped: 0 });

  async function inspected(): Promise<unknown> {
    const range = { document: Buffer.from('a.parquet'), start: 0, end: 1 };
    const reading = { ...DEFAULT_SETTINGS, format: 'auto' } as const;
    return inspectFile(localFiles, Buffer.from(`${folder()}/`), range, { reading });
  }

  describe('statistics', () => {
    const lie = ({ statistics }: Chunk): void =>
      void Object.assign(statistics!, { min_value: 1, max_value: 2, null_count: 0n });

    it.each([
      ['SELECT count(*) n FROM t WHERE x = 500', 1],
      ['SELECT count(*) n FROM t WHERE x IS NULL', 2],
      ['SELECT count(x) n FROM t', 4],
      ['SELECT count(*) n FROM (SELECT x FROM t GROUP BY x)', 5],
      ['SELECT x n FROM t ORDER BY x DESC LIMIT 1', 9_000],
      ['SELECT count(*) n FROM t JOIN (VALUES (500), (9000)) v(y) ON x = y', 2],
    ])('of an unknown writer do not mislead %s', async (query, n) => {
      write(column('x', { type: 'INT32' }, [1, 500, null, 7, 9_000, null]), { rowGroupSize: 3, change: lie });
      expect(await over(query)).toEqual(direct({ n }));
    });

    it('do not hide a null from a type that forbids it', async () => {
      write(column('x', { type: 'INT32' }, [1, null]), { change: lie });
      await expect(over('SELECT sum(x) FROM t', { x: 'integer' })).rejects.toThrow('has no value');
    });

    it.each([
      ['DuckDB version v1.4.1 (build b390a7c376)', false],
      ['DuckDB', true],
      [ARROW, false],
      ['parquet-cpp-arrow version 5.0.0', true],
      ['parquet-mr version 1.10.1 (build a89df8f)', false],
      ['parquet-mr version 1.8.1', true],
      ['Synod', false],
    ])('of the writer %s are hidden: %s', async (writer, hidesStatistics) => {
      write(column('x', { type: 'INT32' }, [1]), { writer });
      expect(((await inspected()) as PassedFile).columns).toMatchObject([{ hidesStatistics }]);
    });

    it("of the installed DuckDB's files are used", async () => {
      await writeParquet(file(), "SELECT 1 x, 'a' y");
      expect(await inspected()).toMatchObject({ columns: [{ hidesStatistics: false }, { hidesStatistics: false }] });
    });

    it('in the deprecated order of signed bytes hide no text, whoever wrote them', async () => {
      const change = (chunk: Chunk): void => void (chunk.statistics = { min: 'Århus', max: 'Zug' });
      write(column('city', TEXT, ['Oslo', 'Århus', 'Zug'].map(utf8)), { writer: ARROW, change });
      expect(await over("FROM t WHERE city = 'Oslo'")).toEqual(direct({ city: 'Oslo' }));
    });

    it.each([false, true])('hide no NaN, with a page index and a Bloom filter: %s', async (hasIndexes) => {
      write(column('x', { type: 'DOUBLE' }, [1, NaN, 1, 1, 1, NaN, 1, 1]), { writer: ARROW, hasIndexes });
      const counts = ['x <> 1', 'x > 5', "x = 'NaN'"].map((test) => `(SELECT count(*) FROM t WHERE ${test})`);
      expect(await over(`SELECT [${counts.join()}] n, isnan(max(x)) AS top FROM t`)).toEqual(
        direct({ n: [2, 2, 2], top: true }),
      );
    });

    it('and a Bloom filter hide no negative zero', async () => {
      write(column('x', { type: 'DOUBLE' }, [-0, -1, 1]), { writer: ARROW, hasIndexes: true });
      expect(await over('SELECT count(*) n FROM t WHERE x = 0')).toEqual(direct({ n: 1 }));
    });
  });

  describe('checksums', () => {
    const damaged = (): Buffer => {
      const bytes = sample('arrow-checksums.parquet');
      bytes.write('D', bytes.indexOf('Rome'));
      return bytes;
    };

    it('are verified, and DuckDB still reads the rows', async () => {
      writeFileSync(file(), sample('arrow-checksums.parquet'));
      expect(await over('SELECT max(city) city FROM t')).toEqual(direct({ city: 'Rome' }));
      writeFileSync(file(), damaged());
      await expect(over('SELECT max(city) FROM t')).rejects.toThrow(
        'in the column "city", the checksum of a page is wrong',
      );
    });

    it('are verified only in the columns that a query may use', async () => {
      writeFileSync(file(), damaged());
      expect(await over('SELECT sum(t.id) n, count(*) m FROM t')).toEqual(direct({ n: 3, m: 2 }));
      expect(await over('SELECT max(COLUMNS(*)) FROM t', ['id'])).toEqual(direct({ id: 2 }));
    });

    it.each([
      'FROM t',
      'SELECT t.CITY.upper() FROM t',
      'SELECT u FROM t u',
      'SELECT t.to_json() FROM t',
      'SELECT #2 FROM t',
      'SELECT b FROM t u(a, b)',
      "SELECT id FROM t JOIN (SELECT 'Rome' AS city) USING (city)",
      "SELECT id FROM t NATURAL JOIN (SELECT 'Rome' AS city)",
      "SELECT max(COLUMNS('c.*')) FROM t",
      "SELECT v FROM t UNPIVOT (v FOR k IN ('city'))",
      'SUMMARIZE t',
    ])('are verified for %s', async (query) => {
      writeFileSync(file(), damaged());
      await expect(over(query)).rejects.toThrow('checksum');
    });
  });

  describe('types', () => {
    it('a decimal of more than 38 digits stays exact', async () => {
      const element = { type: 'FIXED_LEN_BYTE_ARRAY', type_length: 17, converted_type: 'DECIMAL' } as const;
      const data = [150n, -225n, 10n ** 30n + 1n].map((units) => bigEndian(units, 17));
      write(column('x', { ...element, precision: 40, scale: 2 }, data));
      expect(await over('SELECT sum(x) x FROM t')).toEqual(bySynod({ x: 'decimal 9999999999999999999999999999.26' }));
    });

    it("Spark's INT96 is an instant of any year", async () => {
      const x = '9999-12-31T23:59:59.999999Z';
      write(column('x', { type: 'INT96' }, [int96(nanosOf(x))]), SPARK);
      expect(await over('FROM t')).toEqual(direct({ x }));
    });

    it('any other INT96 keeps its nanoseconds, and is refused beyond their range', async () => {
      const x = '1969-12-31T23:59:59.999999999Z';
      write(column('x', { type: 'INT96' }, [int96(nanosOf(x))]));
      expect(await over('FROM t')).toEqual(direct({ x }));
      const late = '9999-12-31T00:00:00.000Z';
      write(column('x', { type: 'INT96' }, [int96(nanosOf(late))]));
      await expect(over('SELECT year(x) FROM t')).rejects.toThrow("give it the type 'timestamp-micros'");
      expect(await over('FROM t', { x: 'timestamp-micros?' })).toEqual(bySynod({ x: late }));
    });

    it('the older annotation of a timestamp means an instant', async () => {
      write(column('x', { type: 'INT64', converted_type: 'TIMESTAMP_MILLIS' }, [1n]));
      expect(await over('FROM t')).toEqual(direct({ x: '1970-01-01T00:00:00.001Z' }));
    });

    it('a time of day in UTC keeps its nanoseconds', async () => {
      write(column('x', { type: 'INT64', logical_type: { type: 'TIME', unit: 'NANOS', isAdjustedToUTC: true } }, [1n]));
      expect(await over('FROM t')).toEqual(bySynod({ x: '00:00:00.000000001' }));
    });

    it('an annotation needs only its newer form', async () => {
      write(column('x', { type: 'INT32', logical_type: { type: 'DECIMAL', precision: 5, scale: 2 } }, [199]));
      expect(await over('FROM t')).toEqual(bySynod({ x: 'decimal 1.99' }));
    });

    it.each<[string, Partial<Element>, string, unknown]>([
      ["Avro's list of structs", { converted_type: 'LIST' }, 'array', [{ a: 1 }, { a: 2 }]],
      ['a repeated struct', {}, 'items', { items: [{ a: 1 }, { a: 2 }] }],
      ['a map without values', { converted_type: 'MAP' }, 'key_value', [1, 2]],
    ])('%s keeps its structure', async (_, annotation, middle, x) => {
      const schema = (outer: Partial<Element>, name: string, inner: string): Element[] => [
        { ...outer, name: 'x', repetition_type: 'OPTIONAL', num_children: 1 },
        { name, repetition_type: 'REPEATED', num_children: 1 },
        { name: inner, repetition_type: 'REQUIRED', type: 'INT32' },
      ];
      const elements = schema({ converted_type: 'LIST' }, 'list', 'element');
      write({ elements, relabelled: schema(annotation, middle, 'a'), data: [[1, 2]] });
      expect(await over('FROM t')).toEqual(bySynod({ x }));
    });

    it('a type that only DuckDB reads stays with it', async () => {
      writeFileSync(file(), sample('interval.parquet'));
      expect(await over('SELECT typeof(span) x FROM t')).toEqual(direct({ x: 'INTERVAL' }));
    });
  });

  describe('declared columns', () => {
    it.each([
      ['1.14::DECIMAL(15,2)', 'number', 1.14, true],
      ['1.14::DECIMAL(38,18)', 'number', 1.14, false],
      ['1.14::DECIMAL(5,2)', 'decimal(12,4)', 'decimal 1.14', true],
      ['1.10::DECIMAL(5,2)', 'decimal(5,1)', 'decimal 1.1', false],
      ['5::BIGINT', 'integer', 5, true],
      ['0.5::DOUBLE', 'number', 0.5, true],
      ["TIMESTAMPTZ '2026-01-02 03:04:05.678Z'", 'timestamp', '2026-01-02T03:04:05.678Z', true],
      ["TIMESTAMP '2026-01-02 03:04:05'", 'utc-timestamp', '2026-01-02T03:04:05.000Z', true],
      ["TIMESTAMP '2026-01-02'", 'date', '2026-01-02', false],
    ])('%s as %s is %p', async (value, type, x, isDirect) => {
      await writeParquet(file(), `SELECT ${value} x`);
      expect(await over('FROM t', { x: type })).toEqual({ rows: [{ x }], isDirect, skipped: 0 });
    });

    it.each([
      ['9007199254740993', 'integer'],
      ['9007199254740993', 'number'],
      ["'NaN'::DOUBLE", 'number'],
      ['0.123456789012345678901', 'number'],
      ['1.15', 'decimal(5,1)'],
      ["TIMESTAMPTZ '2026-01-02 03:04:05.678901Z'", 'timestamp'],
      ["TIMESTAMP '2026-01-02 03:04:05'", 'timestamp-micros'],
    ])('%s as %s fails the job, or is a bad record', async (value, type) => {
      await writeParquet(file(), `SELECT unnest([${value}, NULL]) x`);
      const query = 'SELECT count(*) n, max(x) IS NULL AS isNull FROM t';
      await expect(over(query, { x: `${type}?` })).rejects.toThrow(/the column .*x.* needs/);
      expect(await over(query, { x: `${type}?` }, 'skip')).toMatchObject({
        rows: [{ n: 1, isNull: true }],
        skipped: 1,
      });
    });
  });
});
