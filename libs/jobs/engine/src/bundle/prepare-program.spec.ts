import { writeFileSync } from 'node:fs';
import { inTemporaryFolder } from '../local/local-tasks';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { type PreparedProgram, prepareProgram } from './prepare-program';

function prepare(source: string, timeoutMs?: number): Promise<PreparedProgram> {
  return inTemporaryFolder((folder) => {
    writeFileSync(`${folder}/job.ts`, `import { defineJob } from 'synod/jobs';\n${source}`);
    return prepareProgram(`${folder}/job.ts`, timeoutMs);
  });
}

describe('prepareProgram', () => {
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
    await expect(prepare(`export default '${'x'.repeat(3.2e6)}';`)).rejects.toThrow('more than 3145728');
  });

  it('refuses a program that never finishes loading', async () => {
    await expect(prepare('for (;;);', 100)).rejects.toThrow('its top-level code still ran after 0.1 s');
  });
});
