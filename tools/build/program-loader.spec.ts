import { execFileSync, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { engines } from '../../package.json';
import { lineTable } from './line-table.mjs';

let folder: string;
let cache: string;
const at = (name: string): string => path.join(folder, name);
const run = (...flags: string[]): string =>
  execFileSync(process.execPath, [...flags, at('main.js')], { encoding: 'utf8' }).trim();

function bundle(source: string): void {
  writeFileSync(at('main.ts'), source);
  buildSync({ entryPoints: [at('main.ts')], outfile: at('main.bundle.js'), bundle: true, sourcemap: true });
  const map = JSON.parse(readFileSync(at('main.bundle.js.map'), 'utf8')) as Parameters<typeof lineTable>[0];
  writeFileSync(at('main.bundle.js.lines'), lineTable(map));
}

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-loader-'));
  copyFileSync(path.join(__dirname, 'program-loader.cjs'), at('main.js'));
  bundle('console.log("hello")');
  run();
  cache = at(readdirSync(folder).find((name) => name.endsWith('.cache'))!);
});
afterEach(() => rmSync(folder, { recursive: true }));

it('the second start accepts the cache of the first', () => {
  utimesSync(cache, 0, 0);
  expect(run()).toBe('hello');
  expect(statSync(cache).mtimeMs).toBe(0);
});

it('a program that has changed a flag of V8 writes no cache', () => {
  rmSync(cache);
  bundle('process.getBuiltinModule("node:v8").setFlagsFromString("--heap-growing-percent=300");');
  run();
  expect(readdirSync(folder).filter((name) => name.endsWith('.cache'))).toEqual([]);
});

it('each command that succeeds gets a cache of its own', () => {
  bundle('if (process.argv[2] === "typo") process.exitCode = 2;');
  for (const line of ['kv get', 'sql', 'typo', 'up --help', '../kv'])
    spawnSync(process.execPath, [at('main.js'), ...line.split(' ')]);
  const commands = readdirSync(folder).flatMap((name) => /\.(\w+)\.\d+\.cache$/.exec(name)?.[1] ?? []);
  expect(commands).toEqual(['kv', 'main', 'sql']);
});

it('a command of the first part runs only that part, unless the bundle has been patched', () => {
  const first = 'console.log("first");';
  const whole = `${first}console.log("second");`;
  const linesOf = (command: string): string[] =>
    execFileSync(process.execPath, [at('main.js'), command], { encoding: 'utf8' })
      .trim()
      .split('\n');
  writeFileSync(
    at('main.part.json'),
    JSON.stringify({ commands: ['kv'], size: first.length, bundleSize: whole.length }),
  );
  writeFileSync(at('main.bundle.js'), whole);
  expect([linesOf('kv'), linesOf('up')]).toEqual([['first'], ['first', 'second']]);
  writeFileSync(at('main.bundle.js'), `void 0;${whole}`);
  expect(linesOf('kv')).toEqual(['first', 'second']);
});

it('a program starts on the oldest Node.js of package.json, and refuses the one before', () => {
  const [major, minor] = engines.node.slice('>='.length).split('.').map(Number) as [number, number];
  const runAs = (version: string): string => {
    writeFileSync(at('version.cjs'), `Object.defineProperty(process.versions, 'node', { value: '${version}' });`);
    return run('--require', at('version.cjs'));
  };
  expect(runAs(`${major}.${minor}.0`)).toBe('hello');
  expect(runAs(`${major + 1}.0.0`)).toBe('hello');
  expect(() => runAs(`${major}.${minor - 1}.9`)).toThrow(`Synod needs Node.js ${major}.${minor} or later`);
});

it('a new bundle of the same length does not run the cached code', () => {
  bundle('console.log("other")');
  expect(run()).toBe('other');
});

it('a damaged cache is ignored', () => {
  const bytes = readFileSync(cache);
  bytes.write('wrong', bytes.indexOf('hello'));
  writeFileSync(cache, bytes);
  expect(run()).toBe('hello');
});

it('a program runs even if its cache cannot be written', () => {
  rmSync(cache);
  mkdirSync(cache);
  expect(run()).toBe('hello');
});

it('a stack trace names source files and lines, without the source map', () => {
  writeFileSync(at('trace.ts'), `${'\n'.repeat(99)}export const trace = () => new Error().stack;`);
  bundle('import { trace } from "./trace";\n\nconsole.log(trace());');
  rmSync(at('main.bundle.js.map'));
  expect(run('--enable-source-maps')).toMatch(/\/trace\.ts:100\)\n.*\/main\.ts:3\n/);
});

it('without a line table, a stack trace names the lines of the bundle', () => {
  bundle('console.log(new Error().stack);');
  rmSync(at('main.bundle.js.lines'));
  expect(run('--enable-source-maps')).toMatch(/^Error\n.*\/main\.bundle\.js:\d+:\d+\n/);
});
