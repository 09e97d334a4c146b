import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { definePipeline, type PipelineContext, type PipelineOptions, type Rows } from '../../api/pipeline';
import { runLocal } from '../../local/run-local';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../../sql/testing/query-bench';
import { TextForms } from './text-forms';

type Row = Record<string, string>;
type Order = (rows: Rows<Row>) => Rows<{ v: unknown }>;

const max: Order = (rows) => rows.aggregate((of) => ({ v: of.max((row) => row['v']!) }));
const min: Order = (rows) => rows.aggregate((of) => ({ v: of.min((row) => row['v']!) }));
const top: Order = (rows) => rows.top(1, (row) => [0, row['v']!]).map(({ v }) => ({ v }));
const sorted: Order = (rows) =>
  rows
    .groupBy(() => 0)
    .sorted(
      (row) => row['v']!,
      ([first]) => [{ v: first!['v'] }],
    );
const joined: Order = (rows) => {
  const byId = (row: Row): string => row['id']!;
  return rows.join(rows.distinct(), byId, byId).aggregate((of) => ({ v: of.min(([, row]) => row['v']!) }));
};
const renamed: Order = (rows) => min(rows.map((row) => ({ v: row['w']! })));

describe('the order of undeclared text', () => {
  const folder = folderForEachTest();

  function file(name: string, text = ''): string {
    const place = path.join(folder(), name);
    mkdirSync(path.dirname(place), { recursive: true });
    writeFileSync(place, text);
    return place;
  }

  const csv = (...cells: string[]): string =>
    file('a.csv', `id,v,w\n${cells.map((cell, at) => `${at},${cell},0${cell}\n`).join('')}`);
  const jsonl = (...texts: string[]): string => file('a.jsonl', texts.map((v) => JSON.stringify({ v })).join('\n'));

  async function run(build: (context: PipelineContext) => Rows<{ v: unknown }>, options: PipelineOptions = {}) {
    const pipeline = definePipeline(options, (context) => build(context).write({ collection: 'out' }));
    const { outputs } = await runLocal(pipeline);
    return (outputs['out'] as { v: unknown }[]).map(({ v }) => v);
  }

  const over = (files: string, order: Order, reading: object = {}, options: PipelineOptions = {}) =>
    run(({ read }) => order(read<Row>({ files, ...reading })), options);

  it.each(Object.entries({ min, top, sorted, joined }))('%s needs a type for numbers of CSV', async (_, order) => {
    const files = csv('10', '9');
    const refusal = /numbers as text, such as '\d+' and '\d+'.*columns or types.*typed.*text-order.spec.ts/;
    await expect(over(files, order)).rejects.toThrow(refusal);
    await expect(over(files, order, {}, { onError: 'skip' })).rejects.toThrow(refusal);
    expect(await over(files, order, { types: { v: 'integer' } })).toEqual([9]);
    expect(await over(files, order, { types: { v: 'string' } })).toEqual(['10']);
    expect(await over(files, order, { columns: { id: 'string', v: 'string' } })).toEqual(['10']);
    expect(await over(files, (rows) => order(rows.typed({ v: 'string' }) as Rows<Row>))).toEqual(['10']);
  });

  it('a declaration counts only for its own column and input', async () => {
    const files = csv('10', '9');
    await expect(over(files, renamed, { types: { id: 'string' } })).rejects.toThrow('min for the field v would order');
    const computed: Order = (rows) => rows.aggregate((of) => ({ v: of.max((row) => `${row['v']}.5`) }));
    await expect(over(files, computed)).rejects.toThrow('numbers as text');
    const both = run(({ read }) => max(read<Row>({ files }).union(read({ files, columns: { v: 'string' } }))));
    await expect(both).rejects.toThrow('numbers as text');
  });

  it('the times of JSON and the values of folders need a type, but its texts of digits do not', async () => {
    const times = jsonl('2026-01-01T12:00:00+02:00', '2026-01-01T11:00:00Z');
    await expect(over(times, max)).rejects.toThrow('times as text');
    expect(await over(times, max, { types: { v: 'timestamp' } })).toEqual([new Date('2026-01-01T11:00:00Z')]);
    expect(await over(jsonl('10', '9'), max)).toEqual(['9']);
    for (const month of [9, 10]) file(`in/v=${month}/a.jsonl`, '{"id":1}\n');
    await expect(over(path.join(folder(), 'in'), max)).rejects.toThrow('numbers as text');
  });

  it('names and days need no type', async () => {
    expect(await over(csv('300', '1984', 'Up'), min)).toEqual(['1984']);
    expect(await over(csv('2026-01-31', '', '2025-12-31'), max)).toEqual(['2026-01-31']);
  });

  it('a skipped row does not make numbers text', async () => {
    const picky: Order = (rows) =>
      rows
        .aggregate((of) => ({ v: of.max((row) => row['v']!), sum: of.sum((row) => BigInt(row['v']!)) }))
        .map(({ v }) => ({ v }));
    await expect(over(csv('10', 'n/a', '9'), picky, {}, { onError: 'skip' })).rejects.toThrow('numbers as text');
  });

  it('the texts of all tasks decide together', async () => {
    const inTasks = (...cells: string[]) =>
      run(({ read }) => {
        const [first, ...others] = cells.map((cell) => read<Row>({ files: file(`${cell}.csv`, `id,v\n1,${cell}\n`) }));
        return max(first!.union(...others));
      });
    await expect(inTasks('10', '9')).rejects.toThrow('numbers as text');
    expect(await inTasks('10', '9', 'Up')).toEqual(['Up']);
  });

  /** Copies files into a folder of JSON lines, and returns that folder. */
  async function copied(files: string, reading: object = {}): Promise<string> {
    const copy = `${files}-copy`;
    await runLocal(definePipeline(({ read }) => read({ files, ...reading }).write({ folder: copy })));
    return copy;
  }

  it('needs a type for cells that were copied into JSON lines, also twice', async () => {
    const copy = await copied(csv('10.00', '9.00'));
    await expect(over(copy, max)).rejects.toThrow('numbers as text');
    await expect(over(await copied(copy), max)).rejects.toThrow('numbers as text');
    expect(await over(copy, max, { types: { v: 'number' } })).toEqual([10]);
  });

  it('takes a copied column for text if it was declared as text', async () => {
    expect(await over(await copied(csv('10', '9'), { types: { v: 'string' } }), max)).toEqual(['9']);
  });

  whereDuckDbIs('of copied cells in SQL', () => {
    const largest = (files: string, reading: object = {}) =>
      run(({ read, sql }) => sql({ t: read({ files, ...reading }) }, 'SELECT max(v) AS v FROM t'));

    it('needs a type, unless the copy had one', async () => {
      const copy = await copied(csv('10.00', '9.00'));
      await expect(largest(copy)).rejects.toThrow('v is text from a file without types');
      expect(await largest(copy, { types: { v: 'decimal(4,2)' } })).toEqual([10]);
      expect(await largest(await copied(file('b.csv', 'v,w\n10,a\n9,b\n'), { types: { v: 'string' } }))).toEqual(['9']);
    });

    it('is text if a Parquet file had text', async () => {
      await writeParquet(file('a.parquet'), "SELECT unnest(['10', '9']) v");
      expect(await largest(await copied(path.join(folder(), 'a.parquet')))).toEqual(['9']);
    });
  });

  whereDuckDbIs('of Parquet', () => {
    it('is text, also beside the values of folders', async () => {
      await writeParquet(file('in/month=9/a.parquet'), "SELECT unnest(['10', '9']) v");
      expect(await over(path.join(folder(), 'in'), max)).toEqual(['9']);
    });
  });
});

describe('the forms of texts', () => {
  it.each<[boolean, ...string[]]>([
    [true, '10.00', '19.99'],
    [true, '2026-01-31T09:00:00.000Z', '2025-12-31T10:00:00.500Z'],
    [true, '2026-01-31T09:00+02:00', '2026-01-31T10:00+02:00'],
    [true, '09:30', '10:15'],
    [true, '9', '10', '2026-01-31'],
    [false, '10.5', '9.25'],
    [false, '-1', '-2'],
    [false, '1.5e3', '2.5e1'],
    [false, '2026-01-31T09:00+02:00', '2026-01-31T08:30+01:00'],
    [false, '2026-01-31T09:00:00Z', '2026-01-31T09:00:00.5Z'],
    [false, '2026-01-31T09:00', '2026-01-31 10:00'],
  ])('sort rightly: %s for %s and %s, in one task and in several', (isRight, ...texts) => {
    const together = new TextForms();
    const merged = new TextForms();
    for (const text of texts) {
      const alone = new TextForms();
      for (const forms of [together, alone]) forms.note(text, { text });
      merged.merge(alone.pack());
    }
    expect([together, merged].map((forms) => forms.misordered().length === 0)).toEqual([isRight, isRight]);
  });
});
