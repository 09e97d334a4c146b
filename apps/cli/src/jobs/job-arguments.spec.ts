import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { type JobFlags, requestOf, withJobArguments } from './job-arguments';

function flagsOf(...args: string[]): JobFlags {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  return withJobArguments(command)
    .parse(['sort', ...args], { from: 'user' })
    .opts();
}

it.each([
  ['2027-01-31', '2027-01-31T00:00:00.000Z'],
  ['2027-01-31T03:00Z', '2027-01-31T03:00:00.000Z'],
  ['2027-01-31T03:00:01.5+08:00', '2027-01-30T19:00:01.500Z'],
  ['20270131T030000Z', '2027-01-31T03:00:00.000Z'],
])('--time %s is %s', (text, time) => {
  expect(flagsOf('--time', text).time?.toISOString()).toBe(time);
});

it.each(['', '1', 'yesterday', '2027-02-30', '2027-13-01', '2027-01-31T03:00', '2027-01-31T25:00Z'])(
  '--time "%s" is refused',
  (text) => expect(() => flagsOf('--time', text)).toThrow('expected a day in UTC, or a time with its zone'),
);

it('a flag that would have no effect is refused', async () => {
  expect(() => flagsOf('--request-id', '')).toThrow('expected some text');
  const flags = flagsOf('--input', 'in', '--output', 'out', '--time', '2027-01-31');
  await expect(requestOf('sort', flags)).rejects.toThrow('the job does not use its time');
});

it('a pipeline gets its parameters and its time, and takes no places', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-arguments-'));
  try {
    const file = path.join(folder, 'copy.ts');
    writeFileSync(
      file,
      `import { definePipeline } from 'synod/jobs';
      export default definePipeline({ params: { from: String } }, ({ read, params, time }) => {
        read({ store: params.from }).write({ folder: 'of-' + time.getUTCFullYear() });
      });`,
    );
    const { program } = await requestOf(file, flagsOf('--param', 'from=a/', '--time', '2020-01-01'));
    const [stage] = (program as Exclude<typeof program, string>).stages!;
    expect([Object.values(stage!.inputs), stage!.output]).toEqual([[{ store: 'a/' }], { folder: 'of-2020' }]);
    for (const flag of ['--input', '--where', '--output', '--side-file', '--pattern', '--encoding'])
      await expect(requestOf(file, flagsOf('--param', 'from=a/', flag, 'x'))).rejects.toThrow(
        `takes no ${flag}; declare a parameter in it, and use --param`,
      );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
