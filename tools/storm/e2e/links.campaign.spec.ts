import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { LoggedProcess, where, WORKSPACE } from '@synod/harness';
import { CASES } from '../src/links/cases';
import { missing } from '../src/machines/isolation';

const PROGRAM = path.join(WORKSPACE, 'dist/tools/storm/links-main.js');
/** Least time for which each case keeps putting and counts the changes of leaders, after all keys have taken a put again. */
const OBSERVE_SECONDS = Number(process.env['SYNOD_LINKS_SECONDS'] ?? 10);
/** Time limit of a test. It only catches a hang. */
const TEST_MS = 600_000 + OBSERVE_SECONDS * 1_000;

const needs = missing('links');
where(needs === undefined, needs ?? '', 'every feature works while a fault stays:', () => {
  beforeAll(() => {
    expect(spawnSync(process.execPath, ['tools/build/build.mjs', 'tools/storm'], { cwd: WORKSPACE }).status).toBe(0);
  });

  it.each(Object.keys(CASES))(
    '%s',
    async (name) => {
      const folder = mkdtempSync(path.join(tmpdir(), 'synod-links-'));
      const run = new LoggedProcess('links', { program: PROGRAM, flags: [name, folder, String(OBSERVE_SECONDS)] });
      const code = await run.ended();
      process.stdout.write(`${name}\n${run.log.replaceAll(/^/gm, '  ')}\n`);
      rmSync(code === 0 ? folder : path.join(folder, 'data'), { recursive: true, force: true });
      expect(code === 0 ? 'passed' : `${run.log}\nThe logs of the nodes are in ${folder}`).toBe('passed');
    },
    TEST_MS,
  );
});
