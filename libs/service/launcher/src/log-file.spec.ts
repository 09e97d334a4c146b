import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { LOG_FILE_BYTES_MAX, openLogFile } from './log-file';
import { Supervisor } from './supervisor';

let folder: string;
let logs: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-log-'));
  logs = path.join(folder, 'logs');
  file = path.join(logs, 'n1.log');
  mkdirSync(logs);
});
afterEach(() => rmSync(folder, { recursive: true }));

const read = (suffix = ''): string => readFileSync(file + suffix, 'utf8');

it('a log keeps its newest lines in two files, and all its audit lines in a third', () => {
  const log = openLogFile(file);
  const audit = `${JSON.stringify({ message: 'audit', action: 'UserAdd' })}\n`;
  log.write(audit);
  log.write(`${JSON.stringify({ message: 'refused', key: audit })}\n`);
  for (let line = 1; line <= 8; line++) log.write(`${String(line).padEnd(0.3 * LOG_FILE_BYTES_MAX)}\n`);
  expect(readdirSync(logs).sort()).toEqual(['n1.log', 'n1.log.1', 'n1.log.audit']);
  expect([read('.1').match(/\S+/g)?.join(), read().match(/\S+/g)?.join()]).toEqual(['4,5,6', '7,8']);
  expect(read('.audit')).toBe(audit);
});

it('a log goes on after its folder was deleted', () => {
  const log = openLogFile(file);
  log.write('one\n');
  rmSync(logs, { recursive: true });
  log.write('two\n');
  expect(read()).toBe('two\n');
});

it('a log that cannot be written warns once for each outage, and goes on afterwards', () => {
  const warnings: string[] = [];
  const log = openLogFile(file, (text) => void warnings.push(text));
  for (const outages of [1, 2]) {
    mkdirSync(file);
    log.write('lost\n');
    log.write('lost\n');
    rmSync(file, { recursive: true });
    log.write('kept\n');
    expect(read()).toBe('kept\n');
    expect(warnings).toEqual(Array(outages).fill(expect.stringContaining(`lines of ${file} are lost: EISDIR`)));
    rmSync(file);
  }
});

it('a supervisor rotates the log of an earlier start between two lines, and keeps the last words of a process', async () => {
  writeFileSync(file, '');
  truncateSync(file, LOG_FILE_BYTES_MAX - 6);
  mkdirSync(path.join(folder, 'consensus'));
  writeFileSync(path.join(folder, 'consensus/main.js'), String.raw`process.stderr.write('one\ntwo\nlast\u2028words')`);
  const plan = { processes: [{ service: 'consensus', id: 'n1', ports: { client: 1, peer: 2, http: 3 } }] } as const;
  await new Promise(
    (report) => void new Supervisor({ plan, folder, programs: folder, restart: false, report }).start(),
  );
  expect([read('.1').slice(-5), read().slice(-100)]).toEqual(['\0one\n', 'two\nlast\u2028words\n']);
});
