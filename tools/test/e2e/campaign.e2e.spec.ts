import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';

const SELECTOR = 'properties:property-seed';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-campaign-'))));
afterEach(() => rmSync(folder, { recursive: true }));

async function campaign(args: string[], env = {}) {
  const options = { cwd: WORKSPACE, env: { SYNOD_CAMPAIGN_FOLDER: folder, ...env } };
  const { code, out } = await finished(process.execPath, ['tools/test/campaign/main.mjs', ...args], options);
  return { code, text: out.toString() };
}

it('a second campaign runs only the new round, and counts both', async () => {
  await campaign([SELECTOR]);
  const { code, text } = await campaign([SELECTOR, '--rounds=2']);
  expect(text.match(/round \d/g)).toEqual(['round 2']);
  expect(text).toMatch(/^not yet run on this code:\n {2}simulation: .*\n2 passed, 0 failed\n$/ms);
  expect(code).toBe(0);
});

it('a failure prints its replay command, and stays a failure', async () => {
  const bug = { file: 'tools/test/property-seed.spec.ts', find: 'seed: ${seed},', replace: 'seed: 1,' };
  await campaign([SELECTOR], { SYNOD_MUTANT: JSON.stringify(bug) });
  const { code, text } = await campaign([SELECTOR]);
  expect(text).toMatch(/^replay: SYNOD_FUZZ_SEED=\d{7,} npx jest tools\/test\/property-seed\.spec\.ts$/m);
  expect([code, text.split('\n').at(-2)]).toEqual([1, '0 passed, 1 failed']);
});

it('a name that selects no step is refused', async () => {
  expect((await campaign(['e2e:no-such-file'])).code).toBe(2);
});
