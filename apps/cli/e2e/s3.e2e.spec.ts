// Jobs whose master allows no local folder, so that S3 is all that the workers share.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { defineJob, runLocal } from '@synod/engine';
import { builtProgram, eventually, finished, freePorts, S3Server, whereInstalled, WORKSPACE } from '@synod/harness';
import { connect, type Job, type Synod } from '@synod/sdk';
import { Place, type Up } from './test-cluster';

whereInstalled('weed', 'jobs on S3', () => {
  let server: S3Server;
  let place: Place;
  let up: Up;
  let synod: Synod;
  const lines = Array.from({ length: 40_000 }, (_, index) => `w${index % 1_000} é${index % 7} ${index}`);

  beforeAll(async () => {
    [server, place] = await Promise.all([S3Server.start(['shop', 'second']), Place.find()]);
    Object.assign(process.env, server.env);
    const shape = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '2'];
    up = place.up([...shape, '--job-folders', 's3://shop,s3://second,s3://closed/open'], { env: server.env });
    await server.put('shop/text/a b+(1).txt', lines.slice(0, 30_000).join('\n'));
    await server.put('shop/text/day=2/more.txt.gz', gzipSync(lines.slice(30_000).join('\n')));
    await up.ready();
    synod = await connect({ endpoints: [place.endpoint] });
  });

  afterAll(async () => {
    await synod.close();
    up.kill('SIGTERM');
    await up.ended();
    await Promise.all([server.remove(), place.remove()]);
  });

  const cli = (...args: string[]) => place.synod(args, { cwd: place.folder, env: server.env });
  const program = (name: string, definition: string): string => {
    writeFileSync(
      path.join(place.folder, name),
      `import { defineJob } from 'synod/jobs';\nexport default defineJob(${definition});`,
    );
    return path.join(place.folder, name);
  };
  const linesOf = async (job: Job): Promise<string[]> => {
    await job.done();
    const texts = await Promise.all((await job.results()).map((file) => text(file.stream())));
    return texts.join('').split('\n').slice(0, -1);
  };
  const sorted = (input: string, output: string): Promise<Job> =>
    synod.jobs.run('sort', { input, output, reducers: 3, splitBytes: 50_000 });
  /** Waits until the objects of an output, staged ones included, are exactly the given ones. */
  const holds = (name: string, ...files: string[]): Promise<unknown> =>
    eventually(`${name} to hold only ${files.join()}`, async () => {
      const keys = [...(await server.keys('shop', `${name}/`)), ...(await server.keys('shop', `.${name}.`))];
      return keys.join() === files.map((file) => `${name}/${file}`).join();
    });

  it('runs the job of docs/develop/jobs.md as pasted', async () => {
    const [, section = ''] = readFileSync(path.join(WORKSPACE, 'docs/develop/jobs.md'), 'utf8').split(
      '\n## A job on S3\n',
    );
    const [code = '', commands = ''] = Array.from(
      section.matchAll(/^```(?:ts|sh)\n(.*?)^```$/gms),
      ([, block = '']) => block,
    );
    writeFileSync(path.join(place.folder, code.slice('// '.length, code.indexOf('\n'))), code);
    const npx = `npx() { shift; "${process.execPath}" "${builtProgram('cli')}" "$@"; }\n`;
    const env = { ...server.env, SYNOD_ENDPOINTS: place.endpoint };
    const { code: status, output } = await finished('sh', ['-euc', npx + commands], { cwd: place.folder, env });
    expect({ status, output }).toMatchObject({ status: 0, output: expect.stringContaining('ada\t12\n') as string });
  });

  it('sorts many splits into parts and a manifest, which are the input of the next job', async () => {
    expect(await linesOf(await sorted('s3://shop/text', 's3://shop/sorted'))).toEqual(lines.toSorted());
    await holds('sorted', '_manifest.json', 'part-00000', 'part-00001', 'part-00002');
    await server.put('shop/sorted/part-00003', 'never committed\n');
    expect(await linesOf(await sorted('s3://shop/sorted/', 's3://shop/again'))).toEqual(lines.toSorted());
    await server.request('DELETE', 'shop/sorted/part-00001');
    await expect(sorted('s3://shop/sorted/part-*', 's3://shop/never')).rejects.toThrow('part-00001 is missing');
  });

  it('splits CSV between rows, and uploads a large result in parts', async () => {
    const rows = Array.from({ length: 300 }, (_, index) => `${index},"two\nlines"`);
    await server.put('shop/table.csv', `id,note\n${rows.join('\n')}\n`);
    const wide = program(
      'wide.ts',
      `{ map: ({ data, emit }) => emit(data.id, data.note.length + 'x'.repeat(60_000)) }`,
    );
    const job = await synod.jobs.run(wide, { input: 's3://shop/*.csv', output: 's3://shop/wide', splitBytes: 3_000 });
    expect((await linesOf(job)).map((line) => line.replace('x'.repeat(60_000), ''))).toEqual(
      rows.map((_, index) => `${index}\t9`),
    );
    expect((await job.results())[0]?.size).toBeGreaterThan(8 * 2 ** 20);
  });

  it('writes Parquet, and reads it in the next job', async () => {
    const table = program(
      'table.ts',
      `{ map: ({ value, emit }) => emit('', { word: value.split(' ')[0], n: Number(value.split(' ')[2]) }),
         output: { folder: 's3://shop/parquet', format: 'parquet', columns: { word: 'string', n: 'integer' } } }`,
    );
    await (await synod.jobs.run(table, { input: 's3://shop/text', splitBytes: 200_000 })).done();
    const rows = program('rows.ts', `{ map: ({ data, emit }) => emit(data.word, data.n) }`);
    const job = await synod.jobs.run(rows, { input: 's3://shop/parquet', output: 's3://shop/rows' });
    expect(await linesOf(job)).toEqual(lines.map((line) => line.replace(/ .* /, '\t')));
  });

  it('reads objects of two buckets in one job', async () => {
    await Promise.all([server.put('shop/pair [1].txt', 'b\n'), server.put('second/pair', 'a\n')]);
    const input = ['s3://shop/pair [1].txt', 's3://second/pair'];
    expect(await linesOf(await synod.jobs.run('sort', { input, output: 's3://shop/pairs' }))).toEqual(['a', 'b']);
  });

  it('runs a job on its own input and output in runLocal', async () => {
    const job = defineJob({
      input: { files: 's3://shop/text' },
      map: ({ emit }) => emit('lines', 1),
      reduce: 'sum',
      output: { folder: 's3://shop/local' },
    });
    await runLocal(job);
    expect(String(await server.request('GET', 'shop/local/part-00000'))).toBe(`lines\t${lines.length}\n`);
    await holds('local', '_manifest.json', 'part-00000');
    await expect(runLocal(job)).rejects.toMatchObject({ kind: 'already-exists' });
  });

  it.each([
    ['s3://closed/x', 's3://shop/out', 'use a path below s3://shop'],
    ['s3://closed/opened', 's3://shop/out', 'use a path below s3://shop'],
    ['s3://closed/open/../x', 's3://shop/out', 'contains the name'],
    ['s3://shop/text', 's3://closed/out', 'use a path below s3://shop'],
    ['s3://shop/text', 'out', 'use a path below s3://shop'],
    ['s3://shop/text', 's3://shop', 'whole bucket'],
    ['s3://shop/text', 's3://shop/text', 'exists'],
    ['s3://shop/absent', 's3://shop/out', 'no file matches'],
    ['gs://shop/text', 's3://shop/out', 'no supported place'],
    ['s3://shop/text', 'gs://shop/out', 'no supported place'],
  ])('refuses a job from %s to %s', async (input, output, reason) => {
    const result = await cli('mr', 'run', 'sort', '--input', input, '--output', output);
    expect(result).toMatchObject({ code: 1, output: expect.stringContaining(reason) as string });
    expect(['s3:', 'gs:'].filter((name) => existsSync(path.join(place.folder, name)))).toEqual([]);
  });

  /** Starts a job that copies its input, and whose map waits at one record until `interfere` has ended. */
  async function interrupted(name: string, input: string, interfere: () => Promise<void>): Promise<Job> {
    let once: Promise<void> | undefined;
    const gate = createServer((_, response) => void (once ??= interfere()).then(() => response.end()));
    const [port] = await freePorts(1);
    gate.listen(port, '127.0.0.1');
    const map = `async ({ value, emit }) => { if (value.endsWith(' 5000')) await fetch('http://127.0.0.1:${port}'); emit(value, 1); }`;
    const job = await synod.jobs.run(program(`${name}.ts`, `{ map: ${map} }`), {
      input,
      output: `s3://shop/${name}`,
      splitBytes: 20_000,
    });
    gate.unref();
    await eventually('the map to reach its record', () => once !== undefined);
    await once;
    return job;
  }

  it('waits for a server that is killed half-way, and keeps each result once', async () => {
    const job = await interrupted('survivor', 's3://shop/text', () => server.kill());
    await eventually('a fault to be shown', async () =>
      (await synod.jobs.get(job.id)).latest.lastFault.includes('s3://shop/'),
    );
    await expect(sorted('s3://shop/text', 's3://shop/never')).rejects.toThrow('does not answer');
    await server.restart();
    expect(await linesOf(job)).toEqual(lines.map((line) => `${line}\t1`));
    await holds('survivor', '_manifest.json', ...(await job.results()).map(({ name }) => name));
  });

  it('fails a job whose input is replaced, and leaves nothing', async () => {
    await server.put('shop/changing', lines.join('\n'));
    const job = await interrupted('failed', 's3://shop/changing', () =>
      server.put('shop/changing', lines.toReversed().join('\n')),
    );
    await expect(job.done()).rejects.toThrow('s3://shop/changing changed');
    await expect(job.results()).rejects.toThrow('has no results');
    await holds('failed');
  });

  it('keeps the keys out of the environment of jobs, and out of all logs and journals', async () => {
    await server.put('shop/one', 'line\n');
    const curious = program(
      'curious.ts',
      `{ map: ({ emit }) => emit('seen', JSON.stringify([process.env, process.argv])) }`,
    );
    const [seen = ''] = await linesOf(
      await synod.jobs.run(curious, { input: 's3://shop/one', output: 's3://shop/curious' }),
    );
    expect(seen).toContain('TMPDIR');
    const files = readdirSync(place.data, { recursive: true, withFileTypes: true }).filter(
      (entry) => entry.isFile() && !entry.parentPath.includes('scratch'),
    );
    const written = files.map((file) => readFileSync(path.join(file.parentPath, file.name)));
    // The values of the journal are sealed, so only the job's name shows that these are the right files.
    expect(written.some((bytes) => bytes.includes('curious'))).toBe(true);
    for (const key of [server.accessKeyId, server.secretAccessKey])
      expect([seen, up.stderr, ...written].some((content) => content.includes(key))).toBe(false);
  });
});
