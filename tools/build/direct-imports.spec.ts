import { execFileSync } from 'node:child_process';
import path from 'node:path';
import type { Metafile } from 'esbuild';

const BUNDLE_COMMAND_LINE = `
  import { build } from 'esbuild';
  import { bundleOptions } from './build.mjs';
  import { directImports } from './direct-imports.mjs';
  const options = { entryPoints: ['apps/cli/src/main.ts'], plugins: [directImports], sourcemap: false };
  const { metafile } = await build(bundleOptions({ ...options, write: false, metafile: true }));
  console.log(JSON.stringify(metafile.inputs));`;

/** Parts of the command line's bundle that take long to load, and that a client of the store does not need. */
const HEAVY = [
  'node_modules/winston/',
  'node_modules/prom-client/',
  'node_modules/hyparquet/',
  'libs/network/rpc/src/grpc-server.ts',
  'libs/network/messages/src/protobuf/json-codec.ts',
  'apps/cli/src/commands/up.ts',
  'apps/cli/src/doctor/',
];

/** Parts that only jobs and imports need. */
const FOR_FILES = [
  'apps/cli/src/collections/import/import.ts',
  'libs/files/src/s3/s3-files.ts',
  'libs/jobs/engine/src/bundle/prepare-program.ts',
];

let files: Metafile['inputs'];

/** Returns the files that run when a command is loaded, each with the chain of imports that leads to it. */
function loadedBy(command: string): Map<string, string> {
  const chains = new Map(['apps/cli/src/main.ts', `apps/cli/src/${command}`].map((file) => [file, file]));
  for (const [file, chain] of chains) {
    const imports = files[file]!.imports.filter(({ kind, external }) => kind !== 'dynamic-import' && !external);
    for (const { path: next } of imports) if (!chains.has(next)) chains.set(next, `${chain} > ${next}`);
  }
  return chains;
}

beforeAll(() => {
  const options = { cwd: path.resolve(__dirname), encoding: 'utf8', maxBuffer: 2 ** 26 } as const;
  const text = execFileSync(process.execPath, ['--input-type=module', '--eval', BUNDLE_COMMAND_LINE], options);
  files = JSON.parse(text) as typeof files;
}, 60_000);

it.each([...HEAVY, ...FOR_FILES])('the bundle of the command line contains %s', (part) => {
  expect(Object.keys(files).some((file) => file.includes(part))).toBe(true);
});

it.each(['collections/collection.ts', 'commands/kv.ts', 'commands/queue.ts', 'sql/sql.ts'])(
  'the command in %s loads no heavy module',
  (command) => {
    const chains = [...loadedBy(command)];
    expect(HEAVY.flatMap((part) => chains.find(([file]) => file.includes(part))?.[1] ?? [])).toEqual([]);
  },
);

it.each(['collections/collection.ts', 'commands/kv.ts', 'commands/queue.ts'])(
  'the command in %s starts without the code for jobs and imports',
  (command) => {
    const chains = loadedBy(command);
    expect(FOR_FILES.flatMap((file) => chains.get(file) ?? [])).toEqual([]);
  },
);
