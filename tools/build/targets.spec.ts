// Nx runs only what a project declares. These tests notice a file that no target covers.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';
import UNCHECKED_SCRIPTS from './unchecked-scripts.json';

const read = (file: string) => readFileSync(path.join(WORKSPACE, file), 'utf8');
const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
  cwd: WORKSPACE,
  encoding: 'utf8',
})
  .split('\n')
  .filter((file) => file !== '' && !file.includes('/testdata/') && existsSync(path.join(WORKSPACE, file)));
const projects = files
  .filter((file) => file.endsWith('/project.json'))
  .map((file) => ({ root: `${path.dirname(file)}/`, ...(JSON.parse(read(file)) as { targets: object }) }));

it.each([
  ['lint', /\.tsx?$/],
  ['typecheck', /\.tsx?$/],
  ['test', /^(?!.*\/e2e\/).*\.spec\.ts$/],
  ['e2e', /\.e2e\.spec\.ts$/],
])('every file that %s is for belongs to a project with that target', (target, pattern) => {
  const covering = projects.filter(({ targets }) => target in targets);
  const wanted = files.filter((file) => pattern.test(file));
  expect(wanted).not.toEqual([]);
  expect(wanted.filter((file) => !covering.some(({ root }) => file.startsWith(root)))).toEqual([]);
});

// The simulator imports these projects, so an edge back to it would make their builds depend on every service.
it('a project with a sim/ folder has the simulator as an input of its checks, and not as a dependency', () => {
  const simulator = { input: 'production', projects: ['simulator'] };
  const check = { inputs: ['...', simulator, { ...simulator, dependencies: true }] };
  const simulating = projects.filter(({ root }) => files.some((file) => file.startsWith(`${root}sim/`)));
  expect(simulating).not.toEqual([]);
  for (const project of simulating) {
    expect(project).toMatchObject({
      implicitDependencies: ['!simulator'],
      targets: { lint: check, typecheck: check, test: check },
    });
  }
});

it('every new script asks for the type check', () => {
  const unchecked = files.filter((file) => /\.[cm]?js$/.test(file) && !/^\/\/ @ts-check$/m.test(read(file)));
  expect(unchecked.filter((file) => !UNCHECKED_SCRIPTS.includes(file))).toEqual([]);
});
