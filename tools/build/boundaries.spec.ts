import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const WORKSPACE = path.join(__dirname, '../..');

/** Writes the files into a temporary workspace, and returns the violations of the project's own rules for each file. */
function lint(files: readonly { filePath: string; text: string }[]): string[][] {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-lint-'));
  try {
    const config = JSON.stringify(path.join(WORKSPACE, 'oxlint.config.mjs'));
    writeFileSync(path.join(folder, 'config.mjs'), `export { default } from ${config};`);
    const names = files.map(({ filePath, text }, index) => {
      const name = filePath.replace('planted', `planted-${index}`);
      mkdirSync(path.join(folder, path.dirname(name)), { recursive: true });
      writeFileSync(path.join(folder, name), text);
      return name;
    });
    const oxlint = path.join(WORKSPACE, 'node_modules/.bin/oxlint');
    const { stdout } = spawnSync(oxlint, ['-c', 'config.mjs', '-f', 'json'], { cwd: folder, encoding: 'utf8' });
    const { diagnostics } = JSON.parse(stdout) as { diagnostics: Record<'code' | 'filename' | 'message', string>[] };
    const violations = diagnostics.filter(({ code }) => /no-restricted|no-sequences/.test(code));
    return names.map((name) => violations.filter(({ filename }) => filename === name).map(({ message }) => message));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const planted: readonly (readonly [name: string, filePath: string, text: string])[] = [
  [
    'a core that imports an adapter',
    'libs/algorithms/paxos/src/planted.ts',
    "import { systemClock } from '@synod/runtime'; systemClock;",
  ],
  [
    'a core that imports another core',
    'libs/algorithms/paxos/src/planted.ts',
    "import { x } from '@synod/mapreduce'; x;",
  ],
  [
    'a core that imports a Node module',
    'libs/algorithms/paxos/src/planted.ts',
    "import { readFileSync } from 'node:fs'; readFileSync;",
  ],
  ['a core that reads the clock', 'libs/algorithms/two-phase-commit/src/planted.ts', 'export const now = Date.now();'],
  ['a core that uses randomness', 'libs/algorithms/mapreduce/src/planted.ts', 'export const die = Math.random();'],
  [
    'an adapter that imports a kit',
    'libs/storage/wal/src/planted.ts',
    "import { connect } from '@synod/sdk'; connect;",
  ],
  [
    'a service that imports the client',
    'apps/storage-shard/src/planted.ts',
    "import { connect } from '@synod/sdk'; connect;",
  ],
  [
    'a coordinator that imports the client outside its service Store',
    'apps/txn-coordinator/src/planted.ts',
    "import { connect } from '@synod/sdk'; connect;",
  ],
  ['an integration that imports a kit', 'libs/integrations/src/planted.ts', "import { x } from '@synod/routing'; x;"],
  ['an integration that bundles the SDK', 'libs/integrations/src/planted.ts', "import { x } from '@synod/sdk'; x;"],
  [
    'routing that imports the store client',
    'libs/cluster/routing/src/planted.ts',
    "import { x } from '@synod/store-client'; x;",
  ],
  ['a model that imports routing', 'libs/models/queues/src/planted.ts', "import { x } from '@synod/routing'; x;"],
  ['a model that imports the client', 'libs/models/records/src/planted.ts', "import { x } from '@synod/sdk'; x;"],
  ['a kit that imports the client', 'libs/backup/src/planted.ts', "import { connect } from 'synod'; connect;"],
  ['a kit that imports the simulator', 'libs/sdk/src/planted.ts', "import { World } from '@synod/simulation'; World;"],
  ['a kit that imports the simulated cluster', 'libs/sdk/src/planted.ts', "import { x } from '@synod/simulator'; x;"],
  [
    'a service that imports the simulated cluster',
    'apps/storage-shard/src/planted.ts',
    "import { x } from '@synod/simulator'; x;",
  ],
  [
    'a spec outside sim/ that imports the simulated cluster',
    'libs/sdk/src/planted.spec.ts',
    "import { x } from '@synod/simulator'; x;",
  ],
  ['a product that imports from sim/', 'libs/sdk/src/planted.ts', "import { x } from '../sim/collections/stock'; x;"],
  [
    'a test in sim/ that imports a private file of the simulator',
    'libs/sdk/sim/planted.spec.ts',
    "import { x } from '../../../tools/simulator/src/areas'; x;",
  ],
  ['a test in sim/ that imports a service', 'libs/sdk/sim/planted.spec.ts', "import { x } from '@synod/consensus'; x;"],
  [
    'an app that imports the test harness',
    'apps/cli/src/planted.ts',
    "import { eventually } from '@synod/harness'; eventually;",
  ],
  [
    'a test library that imports the test harness',
    'libs/testing/test-authority/src/planted.ts',
    "import { finished } from '@synod/harness'; finished;",
  ],
  [
    'the simulator that imports the test harness',
    'libs/testing/simulation/src/planted.ts',
    "import { eventually } from '@synod/harness'; eventually;",
  ],
  [
    'a service that imports another service',
    'apps/storage-shard/src/planted.ts',
    "import { startConsensus } from '@synod/consensus'; startConsensus;",
  ],
  [
    'a kit that imports a service',
    'libs/service/launcher/src/planted.ts',
    "import { startConsensus } from '@synod/consensus'; startConsensus;",
  ],
  ['an app that imports an app by path', 'apps/cli/src/planted.ts', "import { x } from '../../consensus/src/node'; x;"],
  [
    'a library that imports an app by path',
    'libs/sdk/src/planted.ts',
    "import { x } from '../../../apps/consensus/src/node'; x;",
  ],
  [
    'a relative import across libraries',
    'libs/sdk/src/planted.ts',
    "import { x } from '../../storage/wal/src/wal'; x;",
  ],
  [
    'an import of a private file of another project',
    'apps/cli/src/planted.ts',
    "import { x } from '@synod/wal/src/wal'; x;",
  ],
  [
    'a product that imports a test double',
    'apps/cli/src/planted.ts',
    "import { MemoryCluster } from '@synod/store-client/testing'; MemoryCluster;",
  ],
  [
    'an index that exports a test double',
    'libs/sdk/src/planted.ts',
    "export { MemoryCluster } from './testing/memory-cluster';",
  ],
  [
    'a reader of older files outside a table of migrations',
    'apps/consensus/src/planted.ts',
    "import { x } from '@synod/older-formats'; x;",
  ],
  ["server code in the console's API", 'apps/console/src/api/planted.ts', "import { x } from '../sessions'; x;"],
  ["a library in the console's API", 'apps/console/src/api/planted.ts', "import { x } from '@synod/runtime'; x;"],
  ['a replica host that reads the clock', 'libs/replication/groups/src/planted.ts', 'export const now = Date.now();'],
  ['a service host that sets a timer', 'apps/consensus/src/node.ts', 'setTimeout(() => undefined, 1);'],
  ['the comma operator', 'apps/cli/src/planted.ts', 'export const next = () => (count(), true);'],
];

const innocent: typeof planted = [
  [
    'a reader of older files in a table of migrations',
    'apps/consensus/src/migrations.ts',
    "import { x } from '@synod/older-formats'; x;",
  ],
  [
    "the coordinator's service Store that imports the client",
    'apps/txn-coordinator/src/store/planted.ts',
    "import { connect } from '@synod/sdk'; connect;",
  ],
  ['an integration that imports the package', 'libs/integrations/src/planted.ts', "import { gt } from 'synod'; gt;"],
  ['an app that imports a kit', 'apps/cli/src/planted.ts', "import { connect } from '@synod/sdk'; connect;"],
  [
    'the installed program that imports a service',
    'apps/cli/src/planted.ts',
    "import { startConsensus } from '@synod/consensus'; startConsensus;",
  ],
  [
    'a kit that imports a core',
    'libs/replication/groups/src/planted.ts',
    "import { Replica } from '@synod/paxos'; Replica;",
  ],
  [
    'a core that imports the invariant library',
    'libs/algorithms/paxos/src/planted.ts',
    "import { invariant } from '@synod/invariant'; invariant;",
  ],
  [
    'a spec that imports the simulator',
    'libs/storage/wal/src/planted.spec.ts',
    "import { World } from '@synod/simulation'; World;",
  ],
  [
    'a test in sim/ that imports the simulated cluster',
    'libs/sdk/sim/planted.spec.ts',
    "import { x } from '@synod/simulator'; x;",
  ],
  [
    'a helper in sim/ that imports the simulated cluster',
    'apps/storage-shard/sim/splits/planted.ts',
    "import { x } from '@synod/simulator'; x;",
  ],
  [
    'an end-to-end test that imports the test harness',
    'apps/cli/e2e/planted.ts',
    "import { eventually } from '@synod/harness'; eventually;",
  ],
  [
    'the simulator that imports a service host',
    'tools/simulator/src/planted.ts',
    "import { x } from '../../../apps/consensus/src/node'; x;",
  ],
  [
    'a spec that imports a test double of another library',
    'apps/cli/src/planted.spec.ts',
    "import { MemoryCluster } from '@synod/store-client/testing'; MemoryCluster;",
  ],
  ['an import within the same project', 'libs/sdk/src/deep/planted.ts', "import { x } from '../routing'; x;"],
];

describe('lint', () => {
  const verdicts = lint([...planted, ...innocent].map(([, filePath, text]) => ({ filePath, text })));

  it.each(planted.map(([name], index) => [name, index] as const))('refuses %s', (_, index) => {
    expect(verdicts[index]).toHaveLength(1);
  });

  it.each(innocent.map(([name], index) => [name, index + planted.length] as const))('allows %s', (_, index) => {
    expect(verdicts[index]).toEqual([]);
  });
});

it('each library has one import name, which is the name of its folder and of its project', () => {
  const read = (file: string): unknown => JSON.parse(readFileSync(path.join(WORKSPACE, file), 'utf8'));
  const { compilerOptions } = read('tsconfig.base.json') as { compilerOptions: { paths: Record<string, [string]> } };
  const entries = Object.entries(compilerOptions.paths).filter(([name]) => name.startsWith('@synod/'));
  const misnamed = entries.filter(([name, [file]]) => {
    const root = file.slice(0, file.indexOf('/src/'));
    const { name: project } = read(`${root}/project.json`) as { name: string };
    return name.split('/')[1] !== path.basename(root) || project !== path.basename(root);
  });
  expect(entries.length).toBeGreaterThan(30);
  expect(misnamed).toEqual([]);
});
