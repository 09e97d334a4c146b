import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { eventually, finished, where } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { TestAuthority } from '@synod/test-authority';
import { Place } from './test-cluster';

let place: Place;
let synod: Synod;
let service: Server;

const pathOf = (name: string): string => path.join(place.folder, name);

function saved(name: string, text: string | Buffer): string {
  mkdirSync(path.dirname(pathOf(name)), { recursive: true });
  writeFileSync(pathOf(name), text);
  return pathOf(name);
}

function job(name: string, fields: string): string {
  const imports = `import { existsSync, writeFileSync } from 'node:fs';\nimport { defineJob } from 'synod/jobs';`;
  return saved(`${name}.ts`, `${imports}\nexport default defineJob({ ${fields} });`);
}

function linesOf(output: string): string[] {
  const parts = readdirSync(pathOf(output))
    .filter((name) => name.startsWith('part-'))
    .sort();
  return parts.flatMap((part) =>
    readFileSync(pathOf(`${output}/${part}`), 'utf8')
      .split('\n')
      .slice(0, -1),
  );
}

const cli = (...args: string[]) => place.synod(['mr', 'run', ...args], { cwd: place.folder });

beforeAll(async () => {
  place = await Place.find();
  const authority = await TestAuthority.create('private');
  const issued = await authority.issue(place.folder, 'server');
  const tls = { cert: readFileSync(issued.cert), key: readFileSync(issued.key) };
  service = createServer(tls, (_request, response) => response.end('hello'));
  await new Promise<void>((resolve) => service.listen(0, '127.0.0.1', resolve));
  const env = {
    TZ: 'Asia/Tokyo',
    NODE_EXTRA_CA_CERTS: authority.write(place.folder, 'ca'),
    SECRET: 'hidden',
    API_KEY: 'shared',
  };
  await place.start(['--single', '--shards=16'], { env: { ...env, SYNOD_PASS_ENV: 'default,API_KEY' } });
  synod = await connect({ endpoints: [place.endpoint] });
  saved('one.txt', 'EUR\n');
});

afterAll(async () => {
  await synod.close();
  service.close();
  await place.remove();
});

it('a job sees the variables that its worker passes on, and so trusts a private authority', async () => {
  const program = job(
    'variables',
    `params: { url: String },
    async map({ params, emit }) {
      const { SECRET = 'unset', API_KEY } = process.env;
      emit(await (await fetch(params.url)).text(), [new Date(0).getHours(), SECRET, API_KEY]);
    }`,
  );
  const url = `https://127.0.0.1:${(service.address() as AddressInfo).port}/`;
  expect(await cli(program, '--input', 'one.txt', '--output', 'variables', '--param', `url=${url}`)).toMatchObject({
    code: 0,
  });
  expect(linesOf('variables')).toEqual(['hello\t[9,"unset","shared"]']);
});

it('a Date keeps its type from a parameter through map to reduce', async () => {
  const program = job(
    'typed',
    `params: { range: {} },
    map: ({ params, emit }) => emit('year', { ...params.range, step: 1n }),
    reduce(key, values, emit) { for (const { from, step } of values.json()) emit(key, BigInt(from.getFullYear()) + step); }`,
  );
  const [input, output] = [pathOf('one.txt'), pathOf('typed')];
  await (await synod.jobs.run(program, { input, output, params: { range: { from: new Date(0) } } })).done();
  expect(linesOf('typed')).toEqual(['year\t1971']);
});

it('a job fails if its map does not await its lookups', async () => {
  const program = job(
    'unawaited',
    `lookups: true, async map({ store, emit }) { ['a', 'b'].forEach(async (key) => emit(key, (await store.get(key)) ?? '')); }`,
  );
  const running = await synod.jobs.run(program, { input: pathOf('one.txt'), output: 'store:unawaited/' });
  await expect(running.done()).rejects.toMatchObject({
    kind: 'failed-precondition',
    message: expect.stringContaining('an await is missing') as string,
  });
});

it('a map may leave an interval and a cancelled timeout, unless the interval can emit', async () => {
  const run = async (name: string, callback: string) => {
    const map = `limits: { recordSeconds: 2 }, async map({ value, emit }) {
      setInterval(${callback}, 3_600_000);
      clearTimeout(await new Promise((resolve) => new Promise((expire) => resolve(setTimeout(expire, 3_600_000))).then(Date.now)));
      emit(value, 1);
    }`;
    return (await synod.jobs.run(job(name, map), { input: pathOf('one.txt'), output: pathOf(name) })).done();
  };
  await run('idle', 'Date.now');
  expect(linesOf('idle')).toEqual(['EUR\t1']);
  await expect(run('ticking', '() => emit(value, 2)')).rejects.toThrow('an await is missing');
});

it('a retry keeps the parameters and the side files of its job', async () => {
  const program = job(
    'retried',
    `params: { id: 0n, tags: [] }, sideFiles: { rates: 'nowhere.csv' },
    map({ value, params, sideFiles, emit }) {
      if (!existsSync(import.meta.dirname + '/repaired')) throw new Error('not yet');
      emit(value, { ...params, ...sideFiles.rates.by('code').get(value) });
    }`,
  );
  const first = await synod.jobs.run(program, {
    input: pathOf('one.txt'),
    output: pathOf('retried'),
    params: { id: 2n ** 63n + 1n, tags: ['a'] },
    sideFiles: { rates: saved('rates.csv', 'code,rate\nEUR,2\n') },
  });
  await expect(first.done()).rejects.toThrow('not yet');
  rmSync(pathOf('rates.csv'));
  saved('repaired', '');
  await (await first.retry()).done();
  expect(linesOf('retried')).toEqual(['EUR\t{"id":9223372036854775809,"tags":["a"],"code":"EUR","rate":"2"}']);
});

describe('files as people have them', () => {
  const program = (): string => job('cities', `map: ({ data, emit }) => emit(data.city, 1), reduce: 'count'`);
  const sample = (name: string): Buffer =>
    readFileSync(path.join(__dirname, '../../../libs/jobs/engine/testdata', name));

  it('give each record once, from several paths and in small splits', async () => {
    saved('people/excel.csv', Buffer.from('\ufeffsep=;\r\nid;city\r\n1;北京\r\n', 'utf16le'));
    saved('people/mac.csv', `Cities\rid, city\r${'1, "Oslo, NO"\r'.repeat(100)}`);
    saved('people/.ipynb_checkpoints/mac.csv', 'id,city\n1,twice\n');
    saved('people/groups.parquet', sample('groups.parquet'));
    saved('people/rows.csv.zst', sample('rows.csv.zst'));
    saved('more [1].json', '[\n  { "city": 9007199254740993 }\n]\n');
    const flags = ['--input', 'people', '--input', 'more [1].json', '--split-size', '300B', '--output', 'cities'];
    expect(await cli(program(), ...flags)).toMatchObject({ code: 0 });
    const cities = ['city 0\t11667', 'city 1\t11667', 'city 2\t11666'];
    expect(linesOf('cities').sort()).toEqual(['9007199254740993\t1', 'Oslo, NO\t100', ...cities, '北京\t1']);
  });

  it('are refused at the submission if they are ambiguous', async () => {
    const options = { input: saved('bare.csv', '1,Oslo\n2,Rome\n'), output: pathOf('bare') };
    await expect(synod.jobs.run(program(), options)).rejects.toThrow('set input.header');
  });

  it('are never changed by a guess about their encoding', async () => {
    const script = saved('gbk.txt', Buffer.from('put "\xb1\xb1\xbe\xa9" "1"\n', 'latin1'));
    expect((await place.synod(['txn', script])).err).toContain('is not valid UTF-8 in line 1');
    expect(await cli('wordcount', '--input', script, '--output', 'gbk', '--encoding', 'gbk')).toMatchObject({
      code: 0,
    });
    expect(linesOf('gbk')).toContain('北京\t1');
  });
});

describe('named inputs', () => {
  const program = (): string =>
    job(
      'named',
      `inputs: { left: { files: 'left', delimiter: '|' }, right: { store: 'right/' } },
      params: { top: 1 }, sideFiles: {},
      map: ({ source, data, emit }) => emit(source, Number(data.n)),
      reduce: 'sum'`,
    );

  it('keep their sources and formats in every split', async () => {
    saved('day=1/a.csv', `n|text\n${'1|a,b\n'.repeat(500)}`);
    saved('day=2/a.csv', 'text|n\nc|20\n');
    await Promise.all([1, 2, 3].map((n) => synod.kv.putJson(`right/${n}`, { n })));
    expect(
      await cli(
        program(),
        '--input',
        'left=day=1',
        '--input',
        'left=day=2',
        '--output',
        'named',
        '--split-size',
        '1kB',
      ),
    ).toMatchObject({
      code: 0,
    });
    expect(linesOf('named').sort()).toEqual(['left\t520', 'right\t6']);
  });

  it.each([
    [['--input', 'one.txt'], 'write --input NAME=one.txt'],
    [['--input', 'lfet=one.txt'], 'its inputs are left, right'],
    [['--input', 'left=one.txt', '--input', 'right=nothing.txt'], 'no file matches'],
    [['--param', 'top=many'], 'top must be a number'],
    [['--param', 'top=1', '--param', 'top=2'], '--param names top twice'],
    [['--side-file', 'rates=one.txt'], 'no side file rates'],
  ])('refuse %j', async (flags, message) => {
    expect((await cli(program(), '--output', 'refused', ...flags)).err).toContain(message);
  });
});

it('lookups see the store as it was at the submission, also if their values fill several responses', async () => {
  const large = 'x'.repeat(2 ** 20);
  const keys = Array.from({ length: 10 }, (_, index) => `{look}/${index}`);
  for (const key of keys) await synod.kv.put(key, large);
  await synod.kv.put('changing/a', 'old');
  const program = job(
    'lookups',
    `lookups: true,
    async map({ store, emit }) {
      writeFileSync(import.meta.dirname + '/started', '');
      while (!existsSync(import.meta.dirname + '/changed')) await new Promise((resolve) => setTimeout(resolve, 10));
      const values = await Promise.all(${JSON.stringify(keys)}.map(store.get));
      emit(await store.get('changing/a'), values.join('').length);
      for await (const { key, value } of store.entries('changing/')) emit(key, value);
      for await (const { key } of store.entries('{look}/')) emit(key, '');
    }`,
  );
  const running = await synod.jobs.run(program, { input: pathOf('one.txt'), output: pathOf('lookups') });
  await eventually('the map', () => readdirSync(place.folder).includes('started'));
  await Promise.all(['a', 'b'].map((name) => synod.kv.put(`changing/${name}`, 'new')));
  saved('changed', '');
  await running.done();
  expect(linesOf('lookups')).toEqual([`old\t${10 * 2 ** 20}`, 'changing/a\told', ...keys.map((key) => `${key}\t`)]);
});

/** Returns the path of DuckDB's package. The package is large, so the workspace does not depend on it; `NODE_PATH` names its place. */
function duckDbPath(): string | undefined {
  const paths = (process.env['NODE_PATH'] ?? '').split(path.delimiter).filter((folder) => folder !== '');
  return paths.map((folder) => path.join(folder, '@duckdb/node-api')).find((folder) => existsSync(folder));
}

where(duckDbPath() !== undefined, '@duckdb/node-api in NODE_PATH', 'DuckDB', () => {
  async function query(sql: string): Promise<unknown> {
    const script = `require(process.argv[1]).DuckDBInstance.create(':memory:').then(async (database) => {
      const result = await (await database.connect()).runAndReadAll(process.argv[2]);
      console.log(JSON.stringify(result.getRowsJson()));
    })`;
    const { code, output } = await finished(process.execPath, ['-e', script, duckDbPath() ?? '', sql]);
    if (code !== 0) throw new Error(output);
    return JSON.parse(output);
  }

  it('reads the types and values of Parquet output, over several row groups and an empty part', async () => {
    const program = job(
      'parquet',
      `map: ({ emit }) => emit('one key', ''),
      reduce(key, _values, emit) {
        emit(key, { id: 2n ** 63n - 1n, 'the.name': '北京 😀', price: -0.1, paid: true, day: '1969-12-31', at: '2026-01-31T12:00:00.123+01:00', data: { id: 2n ** 60n + 1n } });
        emit(key, {});
        for (let id = 0; id < 110_000; id++) emit(key, { id, 'the.name': 'n' + id % 7, paid: id % 2 === 0 });
      },
      output: { folder: 'parquet', format: 'parquet', columns: { id: 'integer', 'the.name': 'string', price: 'number', paid: 'boolean', day: 'date', at: 'timestamp', data: 'json' } }`,
    );
    expect(await cli(program, '--input', 'one.txt', '--reducers', '2')).toMatchObject({ code: 0 });
    expect(readdirSync(pathOf('parquet')).sort()).toEqual([
      '_manifest.json',
      'part-00000.parquet',
      'part-00001.parquet',
    ]);
    const table = `'${pathOf('parquet')}/*.parquet'`;
    expect(await query(`SELECT list(column_type) FROM (DESCRIBE FROM ${table})`)).toEqual([
      [['BIGINT', 'VARCHAR', 'DOUBLE', 'BOOLEAN', 'DATE', 'TIMESTAMP WITH TIME ZONE', 'JSON']],
    ]);
    expect(await query(`SELECT * REPLACE (epoch_ms("at") AS "at") FROM ${table} LIMIT 2`)).toEqual([
      ['9223372036854775807', '北京 😀', -0.1, true, '1969-12-31', '1769857200123', '{"id":1152921504606846977}'],
      Array(7).fill(null),
    ]);
    // The filters make DuckDB rely on the statistics of the row groups.
    const totals = `SELECT count(*), sum(id), count_if(paid), count(DISTINCT "the.name") FROM ${table}`;
    expect(await query(`${totals} WHERE id BETWEEN 0 AND 200000`)).toEqual([['110000', '6049945000', '55000', '7']]);
    expect(await query(`SELECT count(*) FROM ${table} WHERE "the.name" > 'z' AND price < 0`)).toEqual([['1']]);
  });
});

it('a job that rewrites its input keeps newer writes and deadlines, and lists the keys that it left alone', async () => {
  const program = job(
    'rewrite',
    `async map({ key, emit }) {
      while (!existsSync(${JSON.stringify(pathOf('go'))})) await new Promise((wake) => setTimeout(wake, 20));
      emit(key.slice('r/'.length), 'rewritten');
    }`,
  );
  const keys = ['r/deleted', 'r/edited', 'r/session', 'r/brief'];
  for (const key of keys) await synod.kv.put(key, 'old', { ttlMs: key === 'r/brief' ? 3_000 : 600_000 });
  const { expiresAt } = (await synod.kv.getEntry('r/session'))!;
  const run = await synod.jobs.run(program, { input: 'store:r/', output: 'store:r/' });
  await synod.kv.put('r/edited', 'newer');
  await synod.kv.delete('r/deleted');
  await eventually('the key to expire', async () => (await synod.kv.get('r/brief')) === undefined);
  saved('go', '');
  const { counters } = await run.done();
  const values = await Promise.all(keys.map((key) => synod.kv.get(key)));
  expect(values.map((value) => value && Buffer.from(value).toString())).toEqual([
    undefined,
    'newer',
    'rewritten',
    undefined,
  ]);
  expect(await synod.kv.getEntry('r/session')).toMatchObject({ expiresAt });
  // On a slow machine, the brief key expires before the snapshot.
  const left = [...(counters['map-input-records'] === 4 ? ['r/brief'] : []), 'r/deleted', 'r/edited'];
  expect((await run.skipped()).map(({ document }) => document).sort()).toEqual(left);
  expect(counters['keys-left-alone']).toBe(left.length);
});

it('a job reads the chosen folders of a lake, and reports a title that it skips', async () => {
  saved('lake/year=2025/a.csv', 'city,cents\nOslo,1\n');
  saved('lake/year=2026/a.csv', 'Our sales\ncity,cents\nOslo,2\n');
  const program = job(
    'lake',
    `input: { files: 'lake', where: { year: 2026 } }, map({ data, emit }) { emit(data.year, data.cents); }`,
  );
  const run = await synod.jobs.run(program, { input: pathOf('lake'), output: pathOf('years') });
  expect(await run.done()).toMatchObject({ files: 1, counters: { 'skipped-title-lines': 1 } });
  expect(linesOf('years')).toEqual(['2026\t2']);
  let log = '';
  for await (const { text } of run.logs()) log += text;
  expect(log).toContain('skipped the title "Our sales"');
});
