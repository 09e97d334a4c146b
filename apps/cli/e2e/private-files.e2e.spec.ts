import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { Place, TINY } from './test-cluster';

/** Pipeline whose last stage waits for the file `go`, while the rows of the first lie in the scratch folder. */
const pipelineIn = (folder: string): string => `import fs from 'node:fs';
import { definePipeline } from 'synod/jobs';
export default definePipeline(({ read }) => {
  const total = read({ store: 'in/' }).aggregate(({ count }) => ({ rows: count() }));
  total.distinct().map((row) => {
    fs.writeFileSync('${folder}/waiting', '');
    while (!fs.existsSync('${folder}/go')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    return row;
  }).write({ folder: '${folder}/output' });
});`;

let place: Place;
let umask: number;
let env: Record<string, string>;
const at = (name: string): string => path.join(place.folder, name);
const start = (): Promise<unknown> =>
  place.start([...TINY, '--secure', '--scratch', at('scratch'), '--job-folders', at('jobs')], { env });

async function synod(line: string, until?: RegExp): Promise<void> {
  const options = { cwd: place.folder, env: { ...env, SYNOD_CERTS_DIR: at('data/certs') }, ...(until && { until }) };
  const { code, output } = await place.synod(line.split(' '), options);
  if (code !== 0) throw new Error(`${line}: ${output}`);
}

/** Returns all that others can use below a folder, with its mode. The test's own folders do not count. */
function openPaths(folder = ''): string[] {
  return readdirSync(at(folder)).flatMap((entry) => {
    const name = path.join(folder, entry);
    const found = lstatSync(at(name), { throwIfNoEntry: false });
    if (found === undefined || ['.git', 'jobs'].includes(name)) return [];
    const isOpen = (found.mode & 0o077) !== 0 && !['home', 'tmp'].includes(name);
    return [...(isOpen ? [`${name} ${found.mode.toString(8)}`] : []), ...(found.isDirectory() ? openPaths(name) : [])];
  });
}

function seenByGit(): string[] {
  const args = ['ls-files', '--others', '--exclude-standard', '--exclude=/jobs', '--exclude=/home', '--exclude=/tmp'];
  return execFileSync('git', args, { cwd: place.folder, encoding: 'utf8' }).split('\n').filter(Boolean);
}

beforeAll(async () => {
  umask = process.umask(0o022);
  place = await Place.find();
  for (const name of ['data', 'home', 'tmp', 'jobs', 'saved']) mkdirSync(at(name));
  execFileSync('git', ['init', '--quiet', place.folder]);
  env = { HOME: at('home'), TMPDIR: at('tmp') };
  await start();
});
afterAll(async () => {
  process.umask(umask);
  await place.remove();
});

it('a cluster, its commands and its jobs write only private files, and hide their folders from Git', async () => {
  await synod('kv put in/a {"card":1}');
  await Promise.all([
    synod('backup save saved'),
    synod('backup follow followed', /Saved /),
    synod('snapshot save snapshot').then(() => synod('snapshot restore snapshot --data restored --members a,b,c')),
    synod('certs create --certs-dir certs --hosts m1,m2,m3'),
    synod('doctor --report report.json'),
  ]);
  writeFileSync(at('jobs/waits.ts'), pipelineIn(at('jobs')));
  const job = synod('mr run jobs/waits.ts');
  await Promise.race([job, eventually('the last stage', () => existsSync(at('jobs/waiting')))]);
  expect(readdirSync(at('scratch'), { recursive: true })).toContainEqual(expect.stringMatching(/part-00000/));
  const whileRunning = [openPaths(), seenByGit()];
  writeFileSync(at('jobs/go'), '');
  await job;

  expect(whileRunning).toEqual([[], ['report.json', 'snapshot']]);
  expect(openPaths()).toEqual([]);
  // The reader of an output may have another account.
  expect(new Set(openPaths('jobs/output').map((line) => line.slice(-3)))).toEqual(new Set(['644']));
});

it('a cluster tightens the folder of an earlier release', async () => {
  place.cluster.kill('SIGTERM');
  await place.cluster.ended();
  for (const name of readdirSync(at('data'), { recursive: true, encoding: 'utf8' }))
    if (name.endsWith('.gitignore')) rmSync(at(`data/${name}`));
  execFileSync('chmod', ['-R', 'go+rX', at('data')]);
  await start();
  expect([openPaths(), seenByGit().filter((name) => name.startsWith('data'))]).toEqual([[], []]);
});
