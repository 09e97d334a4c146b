import { writeFileSync } from 'node:fs';
import { writeFiles } from '../input/local-input';
import { paramValues } from '../settings/params';
import { inTemporaryFolder } from '../local/local-tasks';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { type PreparedProgram, prepareProgram } from './prepare-program';

function prepare(source: string, timeoutMs?: number, others: Record<string, string> = {}): Promise<PreparedProgram> {
  return inTemporaryFolder((folder) => {
    writeFiles(
      folder,
      Object.entries(others).map(([name, text]) => [name, Buffer.from(text)]),
    );
    writeFileSync(`${folder}/job.ts`, `import { defineJob } from 'synod/jobs';\n${source}`);
    return prepareProgram(`${folder}/job.ts`, {}, timeoutMs);
  });
}

describe('prepareProgram', () => {
  it('tells the planner that a job folds whole columns', async () => {
    const { settings } = await prepare(
      `export default defineJob({ input: { files: 'f', columns: ['a'] }, mapBatch: (it) => it.emitColumns([], 1), reduce: 'sum' });`,
    );
    expect(settings.foldsColumns).toBe(true);
  });

  it('reads the settings of a program that leaves a timer running', async () => {
    const { input, output, settings } = await prepare(`
      setInterval(() => {}, 1000);
      export default defineJob({
        input: { files: '*.txt', format: 'csv' }, async map() {}, onError: 'skip', output: { folder: 'out', gzip: true },
      });`);
    expect([input, output]).toEqual([{ files: '*.txt' }, { folder: 'out' }]);
    expect(settings).toMatchObject({
      format: 'csv',
      asynchronous: true,
      mapOnly: true,
      skippedMax: 100,
      outputGzip: true,
    });
  });

  it('gives the default settings to a program without defineJob', async () => {
    expect((await prepare('export default new (class { map() {} reduce() {} })();')).settings).toEqual(
      DEFAULT_SETTINGS,
    );
  });

  it.each([
    ['const a = ;', /job\.ts:2:11: Unexpected ";"$/],
    ['\nthrow new Error("a\\nb");', /job\.ts: the program does not load: Error: a b \(.*job\.ts:3:7\)$/],
    ['await 1;', /job\.ts:2:1: a job cannot await at the top level/],
    ['process.exit(3);', /exited with code 3$/],
    ['export const job = defineJob({ map() {} });', /the default export has no map function/],
  ])('refuses %j in one line', async (source, message) => {
    await expect(prepare(source)).rejects.toThrow(message);
  });

  it('gives a program its URL', async () => {
    const { input } = await prepare('export default defineJob({ map() {}, input: { files: import.meta.url } });');
    expect(input).toEqual({ files: expect.stringMatching(/^file:.*job\.ts$/) as string });
  });

  it('refuses a program that is too large for the journal', async () => {
    await expect(prepare(`export default '${'x'.repeat(8.4e6)}';`)).rejects.toThrow('more than 8388608');
  });

  it('does not count the source map toward the limit', async () => {
    const { bundle } = await prepare(`export default defineJob({ map: () => '${'x'.repeat(7e6)}' });`);
    expect(Buffer.from(bundle).includes('sourceMappingURL')).toBe(true);
    const large = await prepare(
      `export default defineJob({ map: () => ['${'x'.repeat(8.25e6)}', ${'1,'.repeat(25e3)}] });`,
    );
    expect(Buffer.from(large.bundle).includes('sourceMappingURL')).toBe(false);
  });

  it('gives each module its own import.meta', async () => {
    const source = `import { dirname } from './lib/place';
      export default defineJob({ map() {}, params: { all: [import.meta.dirname, import.meta.filename, dirname] } });`;
    const { params } = await prepare(source, undefined, {
      'lib/place.ts': '#!/usr/bin/env node\nexport const { dirname } = import.meta;',
    });
    const [folder] = params?.['all'] as string[];
    expect([folder, params]).toEqual([
      expect.stringContaining('synod-job-'),
      { all: [folder, `${folder}/job.ts`, `${folder}/lib`] },
    ]);
  });

  it.each([
    "import './addon.node';",
    "import { createRequire } from 'node:module'; createRequire(import.meta.url)('./build/addon.node');",
  ])('names a native addon as the cause for %s', async (source) => {
    await expect(prepare(source, undefined, { 'addon.node': '' })).rejects.toThrow(
      /addon\.node.*a job cannot carry a native addon/,
    );
  });

  it('reads the types of required parameters', async () => {
    const { params = {} } = await prepare('export default defineJob({ map() {}, params: { top: Number, id: 1n } });');
    expect(paramValues(params, { top: '3' })).toEqual({ top: 3, id: 1n });
    expect(() => paramValues(params, {})).toThrow('the parameter top is missing');
  });

  it('refuses a program that never finishes loading', async () => {
    await expect(prepare('for (;;);', 100)).rejects.toThrow('its top-level code still ran after 0.1 s');
  });
});

describe('prepareProgram with a pipeline', () => {
  const preparePipeline = (body: string, given = {}) =>
    inTemporaryFolder((folder) => {
      const start = 'export default definePipeline({ params: { least: 0 } }, ({ read, sql, time, params }) => {';
      writeFileSync(
        `${folder}/job.ts`,
        `import { Decimal, definePipeline, gte } from 'synod/jobs';\n${start}\n${body}\n});`,
      );
      return prepareProgram(`${folder}/job.ts`, given);
    });

  it('plans the stages with the parameters and the time of the submitter', async () => {
    const { settings, stages } = await preparePipeline(
      `const totals = read({ collection: 'orders', where: { at: gte(time), n: params.least } })
         .groupBy((o) => o.id).aggregate(({ sum, count }) => ({ n: sum((o) => o.n), rows: count() }));
       sql({ totals }, 'FROM totals WHERE n > $n', { n: 1n }).write({ folder: 'out/{time}' });`,
      { params: { least: '5' }, time: new Date(0) },
    );
    expect(settings.pipeline).toBe(2);
    expect(stages).toMatchObject([
      {
        name: '1-aggregate',
        settings: { inputs: { input1: { condition: expect.stringMatching(/1970-01-01.*5/) as unknown } } },
      },
      { name: '2-sql', inputs: { input1: { stage: '1-aggregate' } }, output: { folder: 'out/19700101T000000Z' } },
    ]);
  });

  it('takes decimals and times as values of a query, whatever their scale', async () => {
    const graphOf = async (rate: string, day: string) => {
      const values = `{ rate: Decimal.from('${rate}'), day: Temporal.PlainDate.from('${day}') }`;
      const body = `sql({ t: read({ files: 'a' }) }, 'SELECT $rate, $day', ${values}).write({ folder: 'out' });`;
      return (await preparePipeline(body)).stages?.[0]?.settings.stage?.graph;
    };
    const graph = await graphOf('0.19', '2026-01-31');
    expect(await graphOf('0.190', '2026-01-31')).toBe(graph);
    expect(await graphOf('0.07', '2026-01-31')).not.toBe(graph);
    expect(await graphOf('0.19', '2026-02-01')).not.toBe(graph);
  });

  it.each([
    ["read({ file: 'a' })", "input has no field 'file'"],
    ["read({ files: 'a' }).groupBy(String).map(String)", 'map cannot follow groupBy'],
    ["read({ files: 'a' }).filter(async () => true)", 'filter cannot be async'],
    ["read({ files: 'a' }).aggregate(({ sum }) => ({ n: sum('n') }))", 'the argument of sum must be a function'],
    ["read({ files: 'a' }).reduce(String)", 'reduce is not a function'],
    ["const a = read({ files: 'a' }); a.filter(Boolean); a.write({ folder: 'o' })", 'filter leads to no write'],
    ["const a = read({ files: 'a' }); a.groupBy(String); a.write({ folder: 'o' })", 'groupBy leads to no write'],
    ["for (;;) read({ files: 'a' })", 'at most 2000 steps'],
  ])('names the line of the mistake in %s', async (body, message) => {
    await expect(preparePipeline(body)).rejects.toThrow(new RegExp(`${message}.*job\\.ts:3:\\d+\\)$`));
  });
});
