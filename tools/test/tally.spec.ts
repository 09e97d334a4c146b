import { tally } from './tally.mjs';

const task = (stage: string, succeeded: boolean, output = '') => ({
  name: `p:${stage}`,
  stage,
  succeeded,
  seconds: 1,
  output,
});
const lastLine = (tasks: ReturnType<typeof task>[], notRunFails = false) =>
  tally(tasks, { notRunFails }).text.trimEnd().split('\n').at(-1);

it('a command counts with its own counts, or else as one test', () => {
  const tasks = [task('test', true, '\x1b[1m40 passed, 0 failed\x1b[0m\r\n'), task('lint', true), task('lint', false)];
  expect(lastLine(tasks)).toBe('41 passed, 1 failed');
});

it('a command that fails after its last test is a failure', () => {
  expect(lastLine([task('e2e', false, '7 passed, 0 failed\nJest does not exit\n')])).toBe('7 passed, 1 failed');
});

it('a build counts only if it fails', () => {
  expect(lastLine([task('build', true), task('build', false)])).toBe('0 passed, 1 failed');
});

it('the summary repeats the output of a failure', () => {
  const { text } = tally([task('test', false, 'PASS a.spec.ts\nexpected 1\n2 passed, 1 failed\n')], {
    notRunFails: false,
  });
  expect(text).toContain('failed: p:test\n  expected 1\n');
});

it('a test that lacks its tool is named, and is a failure where all tools must be there', () => {
  const tasks = [task('e2e', true, 'not run: a snapshot (needs etcd)\n3 passed, 0 failed\n')];
  expect(tally(tasks, { notRunFails: false }).text).toMatch(
    /\nnot run: a snapshot \(needs etcd\)\n3 passed, 0 failed\n$/,
  );
  expect(lastLine(tasks, true)).toBe('3 passed, 1 failed');
});

it('the summary names the ten slowest files of all commands', () => {
  const tasks = Array.from({ length: 12 }, (_, index) => task('test', true, `took ${index}.5 s: ${index}.spec.ts\n`));
  const { text } = tally(tasks, { notRunFails: false });
  expect(text.match(/\d+(?=\.spec)/g)?.join()).toBe('11,10,9,8,7,6,5,4,3,2');
});
