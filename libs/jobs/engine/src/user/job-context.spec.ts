import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defineJob } from '../api/define-job';
import { StrayWork } from '../attempt/stray-work';
import { SIDE_FILES_BYTES_MAX, sideFilesIn, withSideFiles } from './packed-files';
import { runLocal } from '../local/run-local';
import { paramTexts, paramValues } from '../settings/params';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-context-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(name: string, content: string | Buffer): string {
  writeFileSync(path.join(folder, name), content);
  return path.join(folder, name);
}

describe('parameters', () => {
  const job = defineJob({
    params: { since: String, top: 10, id: 0n, dry: false, cities: ['Oslo'] },
    map: ({ params, emit }) => emit(params.since.trim(), params),
  });
  const valuesOf = async (params: object): Promise<string | undefined> =>
    (await runLocal(job, ['x'], { params })).pairs[0]?.[1];

  it('take their defaults', async () => {
    expect(await valuesOf({ since: '1' })).toBe('{"since":"1","top":10,"id":0,"dry":false,"cities":["Oslo"]}');
  });

  it('are the same as text and as values', async () => {
    const expected = '{"since":"007","top":-1.5,"id":9007199254740993,"dry":true,"cities":[]}';
    expect(await valuesOf({ since: '007', top: '-1.5', id: '9007199254740993', dry: 'true', cities: '[]' })).toBe(
      expected,
    );
    expect(await valuesOf({ since: '007', top: -1.5, id: 9007199254740993n, dry: true, cities: [] })).toBe(expected);
  });

  it.each<[object, string]>([
    [{ since: undefined }, 'the parameter since is missing'],
    [{ snice: 'x' }, 'no parameter snice; its parameters are since, top'],
    [{ since: 5 }, 'since must be text'],
    [{ since: new Date(0) }, 'since must be text'],
    [{ top: '' }, 'top must be a number'],
    [{ top: '0x10' }, 'top must be a number'],
    [{ top: NaN }, 'top must be a number'],
    [{ top: '9007199254740993' }, 'top must be a number that a double can hold'],
    [{ id: '1.5' }, 'id must be a whole number'],
    [{ dry: 'no' }, 'dry must be true or false'],
    [{ cities: 'Oslo' }, 'cities must be a JSON array'],
  ])('refuse %p', async (params, message) => {
    await expect(valuesOf({ since: 'x', ...params })).rejects.toThrow(message);
  });

  it('reach mapBatch, combine and reduce', async () => {
    const everywhere = defineJob({
      params: { mark: '?' },
      mapBatch: ({ params, emit }) => ['a', 'b'].forEach((value) => emit(`m${params.mark}`, value)),
      combine: (key, _values, emit, { params }) => emit(key, `c${params.mark}`),
      reduce: (key, values, emit, _count, { params }) => emit(key, `${[...values].join()} r${params.mark}`),
    });
    expect((await runLocal(everywhere, ['x'], { params: { mark: '!' } })).pairs).toEqual([['m!', 'c! r!']]);
  });
});

describe('named inputs', () => {
  const job = defineJob<{ left: { a: string }; right: { b: string }; rows: { c: number } }>({
    inputs: { left: { files: 'l', delimiter: '|' }, right: { files: 'r' }, rows: { store: 'rows/' } },
    map: ({ source, data, id, emit }) => emit(id, source === 'left' ? data.a : source === 'right' ? data.b : data.c),
  });

  it('have their own formats, and give their records distinct ids', async () => {
    const records = { left: { 'x.csv': 'a|b\n1,1|0\n' }, right: { 'x.csv': 'a,b\n0,2|2\n' }, rows: [{ c: 3 }] };
    expect((await runLocal(job, records)).pairs).toEqual([
      ['left:x.csv:4', '1,1'],
      ['right:x.csv:4', '2|2'],
      ['rows:rows/0', '3'],
    ]);
  });

  it('must all be given to runLocal', async () => {
    await expect(runLocal(job, { left: [], right: [] } as never)).rejects.toThrow('records.rows must be');
    await expect(runLocal(job, { lfet: [] } as never)).rejects.toThrow("records has no field 'lfet'");
  });
});

describe('a side file', () => {
  const job = defineJob({
    sideFiles: { rates: saved('rates.csv', '\uFEFFcode,rate\r\nEUR,2\r\n') },
    map: ({ value, sideFiles, emit }) => emit(value, sideFiles['rates']!.by('code').get(value) ?? null),
    onError: 'skip',
  });

  it('is read like an input, and can be replaced', async () => {
    expect((await runLocal(job, ['EUR'])).pairs).toEqual([['EUR', '{"code":"EUR","rate":"2"}']]);
    const rates = saved('rates.jsonl', '{"code":9007199254740993}\n');
    const { pairs } = await runLocal(job, ['9007199254740993'], { sideFiles: { rates } });
    expect(pairs[0]?.[1]).toBe('{"code":9007199254740993}');
  });

  it('may hold any bytes', async () => {
    const sideFiles = { model: saved('model.bin', Buffer.of(0xff, 0, 0xfe)) };
    const binary = defineJob({ sideFiles, map: (record) => record.emit('', [...record.sideFiles['model']!.bytes]) });
    expect((await runLocal(binary, ['x'])).pairs).toEqual([['', '[255,0,254]']]);
  });

  it.each([
    ['twice.csv', 'code\nEUR\nEUR\n', "two records have 'EUR'"],
    ['other.csv', 'name\nEUR\n', "no text or number in the field 'code'"],
    ['broken.jsonl', '{"code":1}\n{\n', 'at byte 11 of broken.jsonl'],
    ['large.csv', Buffer.alloc(SIDE_FILES_BYTES_MAX + 1), 'may have 4 MiB in all'],
  ])('%s fails the job instead of skipping records', async (name, content, message) => {
    await expect(runLocal(job, ['EUR'], { sideFiles: { rates: saved(name, content) } })).rejects.toThrow(message);
  });

  it('must exist, and be declared', async () => {
    await expect(runLocal(job, [], { sideFiles: { rates: 'gone.csv' } })).rejects.toThrow('side file rates: ENOENT');
    await expect(runLocal(job, [], { sideFiles: { rate: 'x' } })).rejects.toThrow('its side files are rates');
  });

  it('survives in a bundle whose code looks like a list of files', () => {
    const files = [
      { name: 'a', fileName: 'é ,\n.csv', content: Buffer.of(0, 10, 255) },
      { name: 'b', fileName: 'empty', content: Buffer.of() },
    ];
    expect(sideFilesIn(withSideFiles(withSideFiles(Buffer.from('code'), files.slice(1)), files))).toEqual(files);
  });
});

it('reading a side file leaves no async hook enabled', async () => {
  const spies = (['enter', 'close'] as const).map((name) => jest.spyOn(StrayWork.prototype, name));
  await runLocal(defineJob({ sideFiles: { words: saved('hook.txt', 'a\n') }, map() {} }), ['a']);
  const [entered, closed] = spies.map(({ mock }) => new Set(mock.contexts).size);
  for (const spy of spies) spy.mockRestore();
  expect([entered, closed]).toEqual([2, 2]);
});

describe('a parameter that is an object', () => {
  const received = async (range: object | string): Promise<unknown> => {
    let seen: unknown;
    const job = defineJob<unknown, { range: object }>({
      params: { range: {} },
      map: ({ params }) => void (seen = params.range),
    });
    await runLocal(job, ['a'], { params: { range } });
    return seen;
  };

  it.each([{ from: new Date(0), n: [7n], b: Uint8Array.of(1) }, { $date: 'soon' }])(
    'arrives as it was given (%#)',
    async (range) => {
      expect(await received(range)).toEqual(range);
    },
  );

  // The journal keeps this text. Never change the sample.
  it('has the frozen form of `FORMATS.jobParams` 2', () => {
    const range = { from: new Date(0), n: [7n], b: Uint8Array.of(1) };
    const text = 'tagged:{"from":{"$date":"1970-01-01T00:00:00.000Z"},"n":[{"$bigint":"7"}],"b":{"$bytes":"AQ=="}}';
    expect(paramValues({ range: {} }, { range: text })).toEqual({ range });
    expect(paramTexts({ range: {} }, { range })).toEqual({ range: text });
  });

  it('has the tags of records as text', async () => {
    expect(await received('{"from":{"$date":"1970-01-01T00:00:00Z"}}')).toEqual({ from: new Date(0) });
  });

  it.each([{ ids: new Set([1]) }, { from: new Date(NaN) }, { ids: [undefined] }])(
    'is refused if it would change (%#)',
    async (range) => {
      await expect(received(range)).rejects.toThrow('the parameter range');
    },
  );
});
