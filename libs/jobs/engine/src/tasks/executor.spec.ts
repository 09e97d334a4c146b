import { writeFileSync } from 'node:fs';
import { localFiles, S3Error } from '@synod/files';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { ALL_ROWS, pagesOf } from '../input/local-input';
import { inTemporaryFolder } from '../local/local-tasks';
import { FolderSink } from '../output/folder-sink';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { Executor, failureOf } from './executor';
import type { Attempt } from '../attempt/attempt';
import type { Failure } from '../attempt/failure';
import type { ExecutorReport } from '../attempt/orders';

interface Scenario {
  readonly bundle?: string;
  readonly storeError?: ErrorKind | Error;
  readonly runFile?: string;
}

const FULL_DISK = 'Object.assign(new Error("no space"), { code: "ENOSPC", syscall: "write" })';
const withMap = (body: string): string => `exports.default = { map(_, emit) { ${body} }, reduce() {} };`;

function lastReport({ bundle = withMap('emit(1, 1)'), storeError, runFile = 'run' }: Scenario): Promise<unknown> {
  return inTemporaryFolder(async (folder) => {
    const path = `${folder}/bundle.cjs`;
    writeFileSync(path, bundle);
    const pages = () => {
      if (typeof storeError === 'string') throw new SynodError(storeError, 'the store says no');
      if (storeError !== undefined) throw storeError;
      return pagesOf([['k', Buffer.from('v')]]);
    };
    const reports: ExecutorReport[] = [];
    const ports = {
      store: { pages, read: jest.fn(), scan: jest.fn(), openSink: jest.fn() },
      shuffle: { fetch: jest.fn() },
    };
    await new Executor({ ...ports, fileSystem: localFiles, report: (report) => reports.push(report) }).run({
      kind: 'map',
      attempt: 'm0',
      program: { kind: 'user', path },
      settings: DEFAULT_SETTINGS,
      scratchPrefix: `${folder}/m0`,
      split: ALL_ROWS,
      output: { kind: 'shuffle', partitions: 1, runFile: `${folder}/${runFile}` },
    });
    return reports.at(-1);
  });
}

it.each<[string, string, string, Scenario]>([
  ['an unusable scratch folder', 'machine', 'ENOENT', { runFile: 'gone/run' }],
  ['an unavailable store', 'machine', 'says no', { storeError: 'unavailable' }],
  ['an expired snapshot', 'input', 'says no', { storeError: 'expired' }],
  ['a missing right', 'input', 'says no', { storeError: 'permission-denied' }],
  ['a throw at load', 'input', 'does not load: Error: no', { bundle: 'throw new Error("no")' }],
  ['a file error in map', 'user', 'bundle.cjs:1:', { bundle: withMap('require("fs").readFileSync("/no/file")') }],
  ['a full disk in map', 'machine', 'no space', { bundle: withMap(`throw ${FULL_DISK}`) }],
  ['a bug of the engine', 'user', 'unexpected error in Synod: TypeError: no', { storeError: new TypeError('no') }],
  ['a thrown undefined', 'user', 'of k: undefined', { bundle: withMap('throw undefined') }],
])('an executor reports %s as a failure of the %s', async (_, kind, message, scenario) => {
  expect(await lastReport(scenario)).toMatchObject({
    failure: { kind, message: expect.stringContaining(message) as string },
  });
});

it('a missing staging folder is a failure of the path', () =>
  inTemporaryFolder(async (folder) => {
    const attempt = { settings: DEFAULT_SETTINGS, scratchPrefix: folder } as Attempt;
    await expect(FolderSink.open(localFiles, `${folder}/gone/m0/part`, attempt)).rejects.toMatchObject({
      failure: { kind: 'path', message: expect.stringContaining('ENOENT') as string },
    });
  }));

it('a used-up quota fails the job, and a full disk only the attempt', () => {
  expect(failureOf(new SynodError('no-space', 'full', { reason: 'quota-exceeded' })).kind).toBe('input');
  expect(failureOf(new SynodError('no-space', 'full')).kind).toBe('machine');
});

it('a refusal of S3 is a failure of the path, so that each worker tries once, and an outage is not', () => {
  expect(failureOf(new S3Error('permission-denied', 'no', 403, 'AccessDenied')).kind).toBe('path');
  expect(failureOf(new S3Error('unavailable', 'no answer')).kind).toBe('machine');
});

it.each<[Failure['kind'], string, () => unknown]>([
  ['user', 'a wrong call of Node.js', () => Buffer.alloc(1).readInt32LE(0)],
  ['user', 'an error of a library', () => Promise.reject(new Error('Failed to append'))],
  ['machine', 'a failed allocation', () => new ArrayBuffer(2 ** 52)],
  ['machine', 'a memory that cannot grow', () => Promise.reject(new RangeError('Unable to grow instance memory'))],
  ['machine', 'a reset connection', () => Promise.reject(new TypeError('failed', { cause: { code: 'ECONNRESET' } }))],
])('the kind of failure is %s for %s', async (kind, _, fail) => {
  expect(await Promise.try(fail).catch(failureOf)).toMatchObject({ kind });
});
