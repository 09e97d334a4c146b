import { copyFileSync, mkdirSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { confinedFiles, localFiles } from '@synod/files';
import { definePipeline, type PipelineContext, type PipelineOptions, type Rows } from '../../api/pipeline';
import type { Attempt } from '../../attempt/attempt';
import { Progress } from '../../attempt/progress';
import { runLocal } from '../../local/run-local';
import type { SqlStep, ReadStep } from '../plan/steps';
import { DEFAULT_SETTINGS } from '../../settings/settings';
import { runQuery } from '../../sql/query';
import { queryShuffle } from './query';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../../sql/testing/query-bench';

whereDuckDbIs('sql in a pipeline', () => {
  const folder = folderForEachTest();

  function pathOf(name: string): string {
    const file = path.join(folder(), name);
    mkdirSync(path.dirname(file), { recursive: true });
    return file;
  }

  async function parquet(name: string, select: string): Promise<void> {
    await writeParquet(pathOf('.new'), select);
    renameSync(pathOf('.new'), pathOf(name));
  }

  /** Returns the rows of a pipeline, and the number of records that its first stage has read. */
  async function run(rowsOf: (context: PipelineContext) => Rows<unknown>, options: PipelineOptions = {}) {
    const pipeline = definePipeline(options, (context) => rowsOf(context).write({ collection: 'out' }));
    const { outputs, counters, skipped } = await runLocal(pipeline);
    const rows = outputs['out']!;
    return { rows, read: (counters['map-input-records'] ?? 0) - rows.length, skipped };
  }

  const over = (text: string, input: object = {}, options?: PipelineOptions) =>
    run(({ read, sql }) => sql({ t: read({ files: folder(), ...input }) }, text), options);

  it('a query joins a collection with an earlier stage, and later steps get its rows', async () => {
    const pipeline = definePipeline(({ read, sql, time }) => {
      const orders = read<{ customer: number; cents: bigint; paid: Date }>({ collection: 'orders' });
      const totals = orders
        .groupBy((order) => order.customer)
        .aggregate(({ sum, max }) => ({ cents: sum((order) => order.cents), last: max((order) => order.paid) }));
      const customers = read({ collection: 'customers' });
      const text = 'SELECT name, cents, last FROM totals JOIN customers ON key = id WHERE last < $time ORDER BY 1 DESC';
      sql<{ name: string }>({ totals, customers }, text, { time })
        .map((row) => ({ ...row, name: row.name.toUpperCase() }))
        .write({ collection: 'report' });
    });
    const orders = [1, 1, 2, 3].map((customer, id) => ({ id, customer, cents: 2n ** 60n + 1n, paid: new Date(id) }));
    const customers = ['ada', 'bob', 'cy'].map((name, at) => ({ id: at + 1, name }));
    const { outputs } = await runLocal(pipeline, { orders, customers }, { time: new Date(3) });
    expect(outputs['report']).toEqual([
      { name: 'BOB', cents: 2n ** 60n + 1n, last: new Date(2) },
      { name: 'ADA', cents: 2n ** 61n + 2n, last: new Date(1) },
    ]);
  });

  it('small bigints do not reach a collection as numbers, unless a map has had its say', async () => {
    const copy = (pass: (rows: Rows<{ id: number }>) => Rows<unknown>) =>
      runLocal(
        definePipeline(({ read, sql }) =>
          pass(sql({ t: read({ collection: 't' }) }, 'FROM t')).write({ collection: 'out' }),
        ),
        { t: [{ id: 5n }] },
      );
    await expect(copy((rows) => rows.filter(() => true))).rejects.toThrow('cast it to BIGNUM');
    expect((await copy((rows) => rows.map(({ id }) => ({ id: BigInt(id) })))).outputs['out']).toEqual([{ id: 5n }]);
  });

  it('a query runs although no table has a row', async () => {
    const pipeline = definePipeline(({ read, sql }) =>
      sql(
        { t: read({ collection: 't', types: { cents: 'integer' } }) },
        'SELECT count(*) n, sum(cents) s FROM t',
      ).write({ collection: 'out' }),
    );
    expect((await runLocal(pipeline, { t: [] })).outputs).toEqual({ out: [{ n: 0, s: null }] });
  });

  it('DuckDB itself reads Parquet, with the types of the file', async () => {
    await parquet('a.parquet', "SELECT 0.1::DECIMAL(9, 2) price, DATE '2026-01-02' AS day FROM range(3)");
    expect(await over('SELECT sum(price) s, max(day) d FROM t')).toMatchObject({
      rows: [{ s: 0.3, d: new Date('2026-01-02') }],
      read: 0,
    });
  });

  it("a file's name is neither a glob nor SQL", async () => {
    const names = ['a*.parquet', 'a[b].parquet', "a'); --\\.parquet", 'a?'];
    for (const name of [...names, 'ab.parquet']) await parquet(name, `SELECT ${name.length} n`);
    for (const name of names)
      expect(await over('FROM t', { files: pathOf(name) })).toMatchObject({ rows: [{ n: name.length }], read: 0 });
    copyFileSync(pathOf('a?'), Buffer.concat([Buffer.from(`${pathOf('odd/a')}`), Buffer.of(0xff)]));
    expect(await over('FROM t', { files: pathOf('odd') })).toMatchObject({ rows: [{ n: 2 }], read: 0 });
  });

  it.each<object>([
    { optionalColumns: ['coupon'] },
    { folderColumns: false, optionalColumns: ['coupon', 'shop'] },
    { columns: ['n', 'shop'] },
    { columns: ['n'], optionalColumns: ['coupon'] },
    { where: { year: 2026 }, optionalColumns: ['coupon'] },
    { columns: { year: 'integer', n: 'number', shop: 'string?', coupon: 'string?' }, optionalColumns: ['coupon'] },
  ])("with %j, DuckDB's rows equal those of Synod's reader", async (input) => {
    await parquet("year=2025/shop=it's%20a%00/a.parquet", 'SELECT 1 n');
    await parquet('year=2026/shop=NULL/a.parquet', 'SELECT 2 n');
    await parquet('year=2026/shop=__HIVE_DEFAULT_PARTITION__/a.parquet', 'SELECT 3 n');
    await parquet('year=2026/shop=web/a.parquet', "SELECT 'x' coupon, 4::BIGINT n, 'own' shop");
    const text = 'FROM t ORDER BY n';
    const direct = await over(text, input);
    const slow = await run(({ read, sql }) => sql({ t: read({ files: folder(), ...input }).filter(() => true) }, text));
    expect([direct.read, slow.read]).toEqual([0, slow.rows.length]);
    expect(direct.rows).toEqual(slow.rows);
  });

  it('files that disagree on a type fail the queries that use the column', async () => {
    await parquet('a.parquet', 'SELECT 1 id, 1 price');
    await parquet('b.parquet', "SELECT 2 id, '2.5' price");
    expect((await over('SELECT sum(id) s FROM t')).rows).toEqual([{ s: 3 }]);
    await expect(over('FROM t')).rejects.toThrow('price is INTEGER in a.parquet, but VARCHAR in b.parquet');
    expect(await over('SELECT sum(price) s FROM t', { columns: { price: 'number' } })).toMatchObject({
      rows: [{ s: 3.5 }],
    });
  });

  it('a Parquet file whose columns differ only in case is refused', async () => {
    await parquet('a.parquet', 'SELECT 1 total, 2 other');
    const file = pathOf('a.parquet');
    writeFileSync(file, readFileSync(file, 'latin1').replaceAll('other', 'TOTAL'), 'latin1');
    await expect(over('SELECT TOTAL FROM t')).rejects.toThrow('differ only in case');
  });

  it('a Parquet file that lacks a named column is refused', async () => {
    await parquet('a.parquet', 'SELECT 1 id');
    await expect(over('FROM t', { columns: ['price'] })).rejects.toThrow('has no column "price"');
  });

  it('Synod reads the files whose typed columns need a check, and skips their bad records', async () => {
    await parquet('a.parquet', 'SELECT 1 n');
    await parquet('b.parquet', "SELECT unnest(['20', 'x']) n");
    await parquet('c.parquet', 'SELECT unnest([300, NULL]) n');
    writeFileSync(pathOf('d.csv'), 'n\n4000\n');
    const { rows, skipped } = await over('SELECT sum(n) s FROM t', { columns: { n: 'integer' } }, { onError: 'skip' });
    expect([rows, skipped.length]).toEqual([[{ s: 4_321 }], 2]);
  });

  it('a query succeeds if all its good rows are in a file that is passed on unread', async () => {
    await parquet('a.parquet', 'SELECT 1 n');
    writeFileSync(pathOf('b.jsonl'), 'oops\noops\n');
    const { rows, skipped } = await over('SELECT sum(n) s FROM t', {}, { onError: 'skip' });
    expect([rows, skipped.length]).toEqual([[{ s: 1 }], 2]);
  });

  it.each(['parquet', 'jsonl', 'csv'])('the folders of a lake of %s give numbers', async (format) => {
    for (const month of [9, 12]) {
      const name = `month=${month}/zip=0${month}/a.${format}`;
      if (format === 'parquet') await parquet(name, "SELECT 'x' AS code");
      else writeFileSync(pathOf(name), format === 'csv' ? 'code\nx\n' : '{"code":"x"}\n');
    }
    expect((await over('SELECT max(month) AS month, max(zip) AS zip FROM t')).rows).toEqual([{ month: 12, zip: '09' }]);
  });

  it('a field that is null in every row has null in its own fields', async () => {
    writeFileSync(pathOf('a.jsonl'), '{"address":null}\n');
    expect((await over('SELECT count(address.country) AS known FROM t')).rows).toEqual([{ known: 0 }]);
  });

  it('a skipped record leaves no trace in the types', async () => {
    writeFileSync(pathOf('a.jsonl'), '1\n2\n');
    const expand = (n: number): unknown[] => (n === 1 ? [{ n }] : [{ n: 'text' }, { n: new Map() }]);
    const { rows, skipped } = await run(
      ({ read, sql }) => sql({ t: read<number>({ files: folder() }).flatMap(expand) }, 'FROM t'),
      { onError: 'skip' },
    );
    expect(rows).toEqual([{ n: 1 }]);
    expect(skipped).toEqual([expect.stringContaining('in sql, SQL cannot hold an object of the class Map')]);
  });

  describe('a Parquet file in several splits', () => {
    const read = { kind: 'read' } as ReadStep;
    const step = { tables: ['t'], from: [read], values: {} } as unknown as SqlStep;

    async function mapped(...parts: [name: string, start: number][]) {
      const ranges = [];
      for (const [name, start] of parts) {
        const { stamp } = (await localFiles.stat(pathOf(name)))!;
        ranges.push({ document: Buffer.from(name), start, end: statSync(pathOf(name)).size, stamp });
      }
      const split = { kind: 'files', folder: Buffer.from(`${folder()}/`), ranges };
      const attempt = {
        counters: { 'map-input-batches': 0 },
        split,
        fileSystem: localFiles,
        settings: { ...DEFAULT_SETTINGS, format: 'auto' },
        progress: new Progress(() => undefined),
      };
      const pairs = await queryShuffle(step, []).splitPairs!(0, read, attempt as unknown as Attempt);
      return { pairs, left: split.ranges.map(({ document }) => document.toString()) };
    }

    it('is passed on once, and no task reads its rows', async () => {
      await parquet('a.parquet', 'SELECT 1 n');
      writeFileSync(pathOf('b.jsonl'), '{"n":2}\n');
      expect((await mapped(['a.parquet', 0])).pairs).toHaveLength(1);
      expect((await mapped(['a.parquet', 10])).pairs).toEqual([]);
      expect(await mapped(['a.parquet', 20], ['b.jsonl', 0])).toEqual({ pairs: undefined, left: ['b.jsonl'] });
    });

    it('is read as the task has opened it, also if a link takes its place', async () => {
      const outside = pathOf('closed/a.parquet');
      await parquet('a.parquet', 'SELECT 1 n');
      await parquet('closed/a.parquet', 'SELECT 2 n');
      const message = Buffer.from((await mapped(['a.parquet', 0])).pairs![0]![1]);
      const files = await confinedFiles(localFiles, { open: [folder()], closed: [pathOf('closed')], own: [] });
      const hold = (file: Buffer | string) => {
        const held = files.hold!(file);
        renameSync(file, pathOf('moved.parquet'));
        symlinkSync(outside, file);
        return held;
      };
      const options = {
        folder: pathOf('scratch'),
        fileSystem: { ...files, hold },
        limits: {},
        progress: new Progress(() => undefined),
      };
      const rows = runQuery(
        { text: 'FROM t', values: {}, tables: [{ name: 't', origins: [{ step: 0, declared: {} }] }] },
        [[0, message]],
        options,
      );
      expect((await rows.next()).value).toEqual([{ n: 1 }]);
      await expect(rows.next()).rejects.toMatchObject({ kind: 'permission-denied' });
    });

    it.each(['before', 'during'])('fails the query if it changes %s the query', async (moment) => {
      await parquet('a.parquet', 'SELECT 1 n');
      const message = Buffer.from((await mapped(['a.parquet', 0])).pairs![0]![1]);
      const options = {
        folder: pathOf('scratch'),
        fileSystem: localFiles,
        limits: {},
        progress: new Progress(() => undefined),
      };
      const rows = runQuery(
        { text: 'FROM t', values: {}, tables: [{ name: 't', origins: [{ step: 0, declared: {} }] }] },
        [[0, message]],
        options,
      );
      if (moment === 'during') expect((await rows.next()).value).toEqual([{ n: 1 }]);
      await parquet('a.parquet', 'SELECT 1 n FROM range(2)');
      await expect(rows.next()).rejects.toThrow('a.parquet changed while the job ran');
    });
  });
});
