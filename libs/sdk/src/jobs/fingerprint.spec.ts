import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { aPipeline } from '../testing/made-up-jobs';
import { fingerprintOf } from './fingerprint';
import { type JobRequest, loadProgram } from './job-request';
import { jobSpec } from './job-spec';

let folder: string;
beforeAll(() => {
  folder = realpathSync(mkdtempSync(path.join(tmpdir(), 'synod-fingerprint-')));
  mkdirSync(path.join(folder, '其他 100%'));
});
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => jest.restoreAllMocks());

function written(name: string, text: string): string {
  writeFileSync(path.join(folder, name), text);
  return path.join(folder, name);
}

const digestOf = (request: JobRequest): string => fingerprintOf(request, jobSpec(request));
const workIn = (name: string) => jest.spyOn(process, 'cwd').mockReturnValue(path.join(folder, name));

it('each choice of the caller changes the fingerprint', () => {
  const sideFiles = { s: written('a.csv', 'a') };
  const program = { name: 'job.ts', bundle: Buffer.from('code'), params: { a: '', b: '' }, sideFiles };
  const request = { program, input: 'in', output: 'out' };
  const named = { ...program, inputs: { a: { store: 'a/' } } };
  const changes: Partial<JobRequest>[] = [
    {},
    { program: { ...program, bundle: Buffer.from('other code') } },
    ...[{ program: 'sort' as const }, { program: 'index' as const }],
    ...[{ params: { a: 'x' } }, { params: { b: 'x' } }],
    ...[{ input: 'other' }, { input: ['in', 'other'] }, { input: 'store:in' }, { input: 'collection:in' }],
    { program: named, input: undefined },
    { program: named, input: undefined, inputs: { a: 'store:b/' } },
    ...[{ output: 'other' }, { output: 'store:out' }, { output: 'collection:out' }],
    { output: { collection: 'out', fields: ['k', 'n'] } },
    ...[{ conditions: { '': '{"n":1}' } }, { conditions: { '': '{"n":2}' } }],
    ...[{ time: new Date(1) }, { time: new Date(2) }],
    ...[{ reducers: 2 }, { splitBytes: 2 }, { settings: { pattern: 'a' } }],
  ];
  const digests = changes.map((change) => digestOf({ ...request, ...change }));
  written('a.csv', 'b');
  digests.push(digestOf(request));
  workIn('');
  digests.push(digestOf(request));
  expect(new Set(digests).size).toBe(digests.length);
});

it('the form of the same choices does not', () => {
  const program = { name: 'job.ts', bundle: Buffer.from('code'), params: { a: 0, b: '' } };
  expect(digestOf({ program, input: 'in', output: 'collection:c', params: { a: 1, b: 'x' } })).toBe(
    digestOf({
      ...{ program, input: [path.resolve('in')], output: { collection: 'c' }, params: { b: 'x', a: '1' } },
      ...{ inputs: {}, conditions: {}, sideFiles: {}, settings: {} },
    }),
  );
});

it('a program that reads the clock keeps its fingerprint, also in another working directory', async () => {
  written('其他 100%/old.cjs', 'exports.one = 1;');
  const file = written(
    '其他 100%/job.mjs',
    `import { defineJob, gte } from 'synod/jobs';
    import { one } from './old.cjs';
    const now = String(process.hrtime.bigint());
    export default defineJob({
      input: { collection: 'a', where: { at: gte(now) } }, output: { store: now }, map: ({ emit }) => emit('', one),
    });`,
  );
  workIn('');
  const first = { program: await loadProgram(file) };
  const expected = digestOf(first);
  workIn('其他 100%');
  const second = { program: await loadProgram(file) };
  expect(jobSpec(second).settings).not.toBe(jobSpec(first).settings);
  expect(digestOf(second)).toBe(expected);
  written('其他 100%/old.cjs', 'exports.one = 2;');
  expect(digestOf({ program: await loadProgram(file) })).not.toBe(expected);
});

it("a pipeline's default time does not count, but the folder of its relative paths does", () => {
  const digestAt = (ms: number): string => digestOf({ program: aPipeline(new Date(ms)), params: { day: '' } });
  const first = digestAt(0);
  expect(digestAt(5_000)).toBe(first);
  workIn('');
  expect(digestAt(0)).not.toBe(first);
});
