import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, freePortBase, LoggedProcess, WORKSPACE } from '@synod/harness';
import { fixedPorts, planCluster, SINGLE_SHAPE } from '@synod/launcher';
import { deadLinks } from '../../build/dead-links';

/** Time limit for an installation, which downloads the tools and builds the package. */
const INSTALL_MS = 540_000;

const root = mkdtempSync(path.join(tmpdir(), 'synod-git-'));
const [clone, fromGit, fromTarball] = ['clone', 'from-git', 'from-tarball'].map((name) => path.join(root, name)) as [
  string,
  string,
  string,
];

async function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
  // tools/test/setup-e2e.mjs hides the extra CA certificates, which npm needs.
  const env = { NODE_EXTRA_CA_CERTS: process.env['NPM_EXTRA_CA_CERTS'] ?? '' };
  const { code, out, output } = await finished(command, args, { cwd, env, withinMs: INSTALL_MS });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${code}: ${output}`);
  return out.toString();
}

/** Commits the files of the workspace as they are now to a new repository. */
async function cloneWorkspace(): Promise<void> {
  const listed = await run(WORKSPACE, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of listed.split('\0').filter((name) => name !== '' && existsSync(path.join(WORKSPACE, name))))
    cpSync(path.join(WORKSPACE, file), path.join(clone, file));
  await run(clone, 'git', 'init');
  await run(clone, 'git', 'add', '--force', '.');
  const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  await run(clone, 'git', ...settings.flatMap((each) => ['-c', each]), 'commit', '--quiet', '--message', 'all');
}

async function install(project: string, source: string): Promise<void> {
  mkdirSync(project);
  writeFileSync(path.join(project, 'package.json'), '{ "type": "module" }\n');
  await run(project, 'npm', 'install', '--no-audit', '--no-fund', source);
}

const namesIn = (project: string, folder: string): string[] =>
  readdirSync(path.join(project, 'node_modules', folder)).sort();

/** Returns the files of the installed package. The manifest and the types come with their digests. */
function filesOf(project: string): string[] {
  const folder = path.join(project, 'node_modules/synod');
  const digestOf = (file: string): string =>
    createHash('sha256')
      .update(readFileSync(path.join(folder, file)))
      .digest('hex');
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((file) => (/\.(json|[cm]ts)$/.test(file) ? `${file} ${digestOf(file)}` : file))
    .sort();
}

beforeAll(async () => {
  await cloneWorkspace();
  await install(fromGit, `git+file://${clone}`);
}, INSTALL_MS);

afterAll(() => rmSync(root, { recursive: true, force: true }));

it('an install from git has the files, commands and dependencies of the tarball', async () => {
  await run(WORKSPACE, process.execPath, 'tools/run.mjs', 'package', root);
  await install(fromTarball, path.join(root, readdirSync(root).find((name) => name.endsWith('.tgz')) ?? ''));
  expect(filesOf(fromGit)).toEqual(filesOf(fromTarball));
  expect(filesOf(fromGit)).toContain('protos/synod/txn/v1/txn.proto');
  for (const folder of ['.', '.bin']) expect(namesIn(fromGit, folder)).toEqual(namesIn(fromTarball, folder));
});

it('no link in the pages of an install from git is dead', () => {
  const cwd = path.join(fromGit, 'node_modules/synod');
  expect(deadLinks(cwd, globSync('**/*.md', { cwd, exclude: ['node_modules/**'] }))).toEqual([]);
});

it('npx synod up starts a cluster, on which a typed program runs a job', async () => {
  const portBase = await freePortBase((base) =>
    planCluster(SINGLE_SHAPE, fixedPorts(base)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
  );
  const job = `import { defineJob } from 'synod/jobs';
    export default defineJob({ map: ({ value, emit }) => emit('letters', value.length), reduce: 'sum' });`;
  const main = `import { connect } from 'synod';
    import { startCluster } from 'synod/testing';
    const synod = await connect({ endpoints: ['127.0.0.1:${portBase}'] });
    await synod.kv.put('in/1', 'four');
    await (await synod.jobs.run('job.ts', { input: 'store:in/', output: 'store:out/' })).done();
    console.log(await synod.kv.get('out/letters'));
    await synod.close();
    await (await startCluster()).stop();`;
  writeFileSync(path.join(fromGit, 'job.ts'), job);
  writeFileSync(path.join(fromGit, 'main.ts'), main);
  const types = ['--typeRoots', path.join(WORKSPACE, 'node_modules/@types'), '--types', 'node'];
  const flags = ['--strict', '--module', 'nodenext', '--target', 'es2022', ...types, 'job.ts', 'main.ts'];
  await run(fromGit, process.execPath, path.join(WORKSPACE, 'node_modules/ts7/bin/tsc'), ...flags);

  const up = new LoggedProcess('npx synod up', {
    interpreter: 'npx',
    program: 'synod',
    flags: ['up', '--single', '--port-base', String(portBase)],
    folder: fromGit,
  });
  try {
    await up.logged('"ready":true');
    expect(await run(fromGit, process.execPath, 'main.js')).toBe('4\n');
  } finally {
    await up.end('SIGTERM');
  }
});

it('the prepare script builds nothing in an ordinary clone, even while npm prepares another package', async () => {
  const env = { _PACOTE_NO_PREPARE_: 'git+file:///another/package' };
  expect(await finished('npm', ['run', 'prepare'], { cwd: clone, env })).toMatchObject({ code: 0 });
  expect(await run(clone, 'git', 'status', '--porcelain', '--ignored')).toBe('');
});
