import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { eventually, finished, LoggedProcess, processesNaming, WORKSPACE } from '@synod/harness';
import { missing } from '../src/machines/isolation';

const STORM = path.join(WORKSPACE, 'dist/tools/storm/main.js');
/** Time limit of a test. It only catches a hang. */
const TEST_MS = 1_800_000;

let folder: string;
const read = (file: string): string => readFileSync(path.join(folder, file), 'utf8');

beforeAll(() => {
  expect(spawnSync(process.execPath, ['tools/build/build.mjs', 'tools/storm'], { cwd: WORKSPACE }).status).toBe(0);
});
beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'synod-storm-'))));
afterEach(() => rmSync(folder, { recursive: true }));

async function expectNothingLeft(): Promise<void> {
  await eventually('the end of all processes', () => processesNaming(folder).length === 0);
  expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(folder);
  expect(readFileSync('/proc/self/net/dev', 'utf8')).not.toContain('tap-slow');
}

it('a storm without its programs names what is missing, and starts nothing', async () => {
  const { code, output } = await finished(process.execPath, [STORM, '--folder', folder], { env: { PATH: folder } });
  expect(output).toMatch(/^not run: storm \(needs (Linux|root|programs: apt-get install .*nftables)/);
  expect(code).toBe(77);
  expect(readdirSync(folder)).toEqual([]);
});

const needs = missing();
if (needs !== undefined) process.stdout.write(`not run: storms (needs ${needs})\n`);
else {
  it(
    'a storm finds lost writes in both stores, and keeps the evidence',
    async () => {
      const storm = new LoggedProcess('storm', { program: STORM, flags: ['--sabotage', '--folder', folder] });
      expect(await storm.ended()).toBe(1);
      const report = read('report.md');
      expect(report).toContain('Result: **violation**');
      expect(report).toContain('strictly-serializable, round 1');
      expect(report).toContain('watch-complete, round 1');
      expect(read('last-round/list-append.history')).toContain('"f":"append"');
      expect(readdirSync(path.join(folder, 'last-round'))).toContain('disks.tar');
      expect(storm.log).toContain(`are in ${folder}`);
      await expectNothingLeft();
    },
    TEST_MS,
  );

  it(
    'a storm that is killed among its faults writes its report, and leaves nothing behind',
    async () => {
      const storm = new LoggedProcess('storm', { program: STORM, flags: ['--seed', '2', '--folder', folder] });
      await eventually('a measured fault', () => storm.log.includes('packets dropped') || !storm.runs, TEST_MS);
      expect(processesNaming(folder).length).toBeGreaterThan(5);
      await storm.end('SIGKILL');
      expect(read('report.md')).toContain('Result: **unfinished** (interrupted)');
      await expectNothingLeft();
    },
    TEST_MS,
  );
}
