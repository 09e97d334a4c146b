import { runInThisContext } from 'node:vm';
import { defineJob } from '../api/define-job';
import { runLocal } from '../local/run-local';
import { sample } from '../testing/read-records';
import { usedColumns } from './used-columns';

function columnsOf(code: string): string[] | undefined {
  const columns = usedColumns((runInThisContext(`({ ${code} })`) as { map: () => void }).map);
  return columns && [...columns].sort();
}

it.each<[string, string[]]>([
  ['map({ data, emit }) { emit(data.a.slice(1), data?.b); }', ['a', 'b']],
  ['async map(record) { record.emit(record.data["a b"], other.data); }', ['a b']],
  ['map: r => r.data.a', ['a']],
  ['map: function named({ data: { a, "b": c, d: { e } }, key }) {}', ['a', 'b', 'd']],
  ['map(r) { const { data: row } = r; const $ = row; let { a, b } = $; }', ['a', 'b']],
  ['map({ data }) { const { a } = (\n/** @type {{ a: 1 }} */\ndata\n); }', ['a']],
  ['map({ data }) { return `${data.\\u57CE}${data["caf\\xE9"]}${data.aé}`; }', ['aé', 'café', '城']],
  ['map({ columns: { a }, vectors, emitColumns }) { emitColumns(vectors.b, a); }', ['a', 'b']],
  ['map({ emit }) { emit("rows", 1); }', []],
])('%j reads only %j', (code, columns) => {
  expect(columnsOf(code)).toEqual(columns);
});

it.each([
  'map({ data, emit }) { emit(data.a, data); }',
  'map({ data }) { return { ...data }; }',
  'map({ data }) { return { data }; }',
  'map({ data }) { return data[name]; }',
  'map({ data }) { return data["a" + "b"]; }',
  'map({ data }) { return "a" in data; }',
  'map({ data }) { return data.hasOwnProperty("a"); }',
  'map({ data }) { data.f = helper; data.f(); }',
  'map({ data }) { const { a, ...rest } = data; }',
  'map({ data }) { const { [name]: a } = data; }',
  'map({ data }) { const row = data; helper(row); }',
  'map({ data }) { const { a } = outer = data; }',
  'map({ data }) { let a\nouter = data; }',
  'map({ data }) { // let\nouter = data; }',
  'map({ data }) { // a sentence.\ndata[name]; }',
  'map({ data }) { helper(d\\u0061ta); }',
  'map({ data }, second = data) {}',
  'map({ data, value }) {}',
  'map({ data, ...rest }) {}',
  'map(record) { helper(record); }',
  'map(record) { record.toJSON(); }',
  'map(...all) {}',
  'map({ emit }) { helper(arguments); }',
  'map({ data }) { eval(code); }',
  'map: (({ data }) => data.a).bind(null)',
])('%j may read any column', (code) => {
  expect(columnsOf(code)).toBeUndefined();
});

it('a job without named columns reads as few bytes as one that names them', async () => {
  const run = (input: object) =>
    runLocal(
      defineJob<{ city: string }>({
        input: { files: '.', ...input },
        map: ({ data, emit }) => emit(data.city, 1),
        reduce: 'sum',
      }),
      { f: sample('groups.parquet') },
    );
  expect(await run({})).toEqual(await run({ columns: ['city'] }));
});
