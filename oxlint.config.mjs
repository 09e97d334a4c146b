import { readFileSync } from 'node:fs';
import path from 'node:path';
import { projectsBelow } from './tools/build/projects.mjs';

/** Scripts that are older than the checks of scripts. The list may only shrink. */
const UNCHECKED_SCRIPTS = JSON.parse(
  readFileSync(path.join(import.meta.dirname, 'tools/build/unchecked-scripts.json'), 'utf8'),
);

/** Allowed imports for each layer, lowest layer first. Specs and tools may also import `testing`. */
const MAY_IMPORT = {
  core: [],
  adapter: ['core', 'adapter'],
  kit: ['core', 'adapter', 'kit'],
  app: ['core', 'adapter', 'kit'],
  // The installed program runs all services in one process for `synod up --single`, so it may import what starts each service.
  program: ['core', 'adapter', 'kit', 'app'],
  // Code for the libraries of applications has only what an application has: the package `synod`.
  integration: [],
  testing: ['core', 'adapter'],
  tool: ['core', 'adapter', 'kit', 'app'],
};
/** Libraries that every layer may import. `invariant` is listed because even the lowest layer needs it. */
const OPEN_TO_ALL = new Set(['invariant']);

/** Projects that run in a cluster. They call each other through `routing` and `store-client`, and never import the client of applications. */
const SERVERS = new Set(['consensus', 'storage-shard', 'txn-coordinator', 'mapreduce-master', 'mapreduce-worker']);
/** The one folder of a server that may import the client, because it serves the client's calls over gRPC. See decision 0102. */
const SERVED_CLIENT = { project: 'txn-coordinator', folder: 'src/store' };

/** The one file of each service that may import the readers of older files. */
const MIGRATIONS = { consensus: 'src/migrations.ts', 'storage-shard': 'src/maintenance/migrations.ts' };

/** Projects of one layer that must not import a project above them, by the name of the lower project. */
const ABOVE = { routing: ['store-client', 'dispatch', 'backup'], 'store-client': ['dispatch', 'backup'] };

const projects = ['apps', 'libs', 'tools'].flatMap(projectsBelow).map((root) => {
  const { name, tags } = JSON.parse(readFileSync(path.join(import.meta.dirname, root, 'project.json'), 'utf8'));
  const layer = tags.find((tag) => tag.startsWith('layer:')).slice('layer:'.length);
  return { name, root, layer };
});

/** Globals that access the clock, timers or I/O. Code that runs in the simulator must use injected interfaces instead. */
const OUTSIDE_WORLD = [
  'Date',
  'performance',
  'process',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'fetch',
];

/**
 * Returns the import rules of one project.
 * @param inTests whether the rules are for test code: specs, end-to-end tests and `testing/` folders. Only test code and tools may import
 *   simulators, test doubles and test harnesses.
 * @param simulates whether the rules are for the `sim/` folder, whose tests run on a whole simulated cluster
 * @param servesClient whether the rules are for `SERVED_CLIENT`
 * @param migrates whether the rules are for a service's file in `MIGRATIONS`
 */
function boundaries({ name, root, layer }, { inTests, simulates = false, servesClient = false, migrates = false }) {
  const allowed = MAY_IMPORT[layer];
  const forbidden = projects.filter(
    (other) =>
      other.name !== name &&
      !OPEN_TO_ALL.has(other.name) &&
      !(simulates && other.name === 'simulator') &&
      (other.layer === 'testing' ? !inTests || layer === 'testing' : !allowed.includes(other.layer)),
  );
  const patterns = [
    {
      group: forbidden.map((other) => `@synod/${other.name}`),
      message: `${root} is in layer ${layer}, which may import ${allowed.join(', ') || 'no other project'}.`,
    },
    {
      group: (ABOVE[name] ?? []).map((other) => `@synod/${other}`),
      message: `That project is built on ${root}. Imports point down.`,
    },
    {
      group: ['@synod/*/**', ...(inTests ? ['!@synod/*/testing'] : [])],
      message: 'Import a project by its @synod name. Its other files are private, and its `testing` is for tests.',
    },
  ].filter(({ group }) => group === undefined || group.length > 0);
  if (!migrates) {
    patterns.push({
      regex: '^@synod/older-formats$',
      message:
        "Old data enters through migrations. Only a service's `migrations.ts` imports the readers of older files.",
    });
  }
  if (!inTests) {
    patterns.push({
      regex: '^\\.{1,2}(/.*)?/testing(/|$)',
      message: 'Only tests and tools may import simulators, test doubles and jest suites.',
    });
  }
  if (!simulates) {
    patterns.push({
      regex: '^\\.{1,2}(/.*)?/sim(/|$)',
      message:
        'A `sim/` folder imports the simulator, and with it every service. Only its own files may import from it.',
    });
  }
  if (!inTests && !servesClient && (SERVERS.has(name) || layer === 'kit')) {
    patterns.push({
      regex: '^(synod|@synod/sdk)$',
      message:
        'Servers and libraries do not import the client. The parts that they share with it are in @synod/store-client.',
    });
  }
  if (!inTests && layer === 'integration') {
    patterns.push({
      regex: '^@synod/invariant$',
      message: 'Import `synod`, which the package leaves out of this bundle.',
    });
  }
  if (layer !== 'tool') {
    patterns.push({
      regex: '^(\\.\\./)+((apps|libs|tools)/|[^.]+/src(/|$))',
      message: 'Import another project by its @synod name, never by path.',
    });
  }
  if (layer === 'core') {
    patterns.push({
      regex: '^(node:|@grpc/)',
      message: 'A protocol core does no I/O. Take data as an input and return work as an effect.',
    });
  }
  return { patterns };
}

/** Import rule of the console's API, which is part of the page too. */
const ONLY_NEIGHBOURS = {
  group: ['**', '!./*'],
  message: 'The page imports this folder, and must get no code of the server. Import only the files beside this one.',
};

const ports = {
  'no-restricted-globals': [
    'error',
    ...OUTSIDE_WORLD.map((name) => ({ name, message: 'Use the port that is passed in.' })),
  ],
  'no-restricted-properties': [
    'error',
    { object: 'Math', property: 'random', message: 'Use the Random port that is passed in.' },
  ],
};

/** Rules from typescript-eslint's `recommended-type-checked` set that oxlint's `correctness` category does not already include. */
const RECOMMENDED = [
  ...['no-var', 'no-array-constructor', 'prefer-const', 'prefer-rest-params', 'prefer-spread'],
  ...[
    ...['ban-ts-comment', 'no-empty-object-type', 'no-explicit-any', 'no-namespace', 'no-require-imports'],
    ...['no-unnecessary-type-assertion', 'no-unnecessary-type-constraint', 'restrict-plus-operands'],
    ...['no-misused-promises', 'only-throw-error', 'prefer-promise-reject-errors'],
    ...['no-unsafe-argument', 'no-unsafe-assignment', 'no-unsafe-call', 'no-unsafe-enum-comparison'],
    ...['no-unsafe-function-type', 'no-unsafe-member-access', 'no-unsafe-return'],
  ].map((name) => `typescript/${name}`),
];
/** Lint rules of the `correctness` category that are disabled because they flag valid code, such as sorting strings without a comparator. */
const UNWANTED = [
  ...['no-control-regex', 'no-unsafe-optional-chaining', 'no-unused-private-class-members'],
  ...['typescript/no-meaningless-void-operator', 'typescript/no-misused-spread'],
  ...['typescript/no-useless-default-assignment', 'typescript/require-array-sort-compare'],
];

export default {
  ignorePatterns: ['**/gen/**', '**/assembly/**', '**/testdata/**', ...UNCHECKED_SCRIPTS],
  plugins: ['typescript', 'import'],
  env: { node: true },
  categories: { correctness: 'error' },
  rules: {
    ...Object.fromEntries(RECOMMENDED.map((name) => [name, 'error'])),
    ...Object.fromEntries(UNWANTED.map((name) => [name, 'off'])),
    'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
    'typescript/consistent-type-imports': ['error', { fixStyle: 'inline-type-imports' }],
    'no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
    // The Jest transform copies imported values once, when a module loads.
    'import/no-mutable-exports': 'error',
    eqeqeq: ['error', 'always', { null: 'ignore' }],
    'no-sequences': ['error', { allowInParentheses: false }],
  },
  overrides: [
    ...projects.flatMap((project) => [
      {
        files: [`${project.root}/**/*.{ts,tsx}`],
        rules: {
          'no-restricted-imports': [
            'error',
            boundaries(project, { inTests: project.layer === 'tool' || project.layer === 'testing' }),
          ],
        },
      },
      ...(project.name === SERVED_CLIENT.project
        ? [
            {
              files: [`${project.root}/${SERVED_CLIENT.folder}/**/*.ts`],
              rules: {
                'no-restricted-imports': ['error', boundaries(project, { inTests: false, servesClient: true })],
              },
            },
          ]
        : []),
      ...(project.name in MIGRATIONS
        ? [
            {
              files: [`${project.root}/${MIGRATIONS[project.name]}`],
              rules: { 'no-restricted-imports': ['error', boundaries(project, { inTests: false, migrates: true })] },
            },
          ]
        : []),
      {
        files: ['**/*.spec.ts', '**/testing/**/*.ts', 'e2e/**/*.ts'].map((tests) => `${project.root}/${tests}`),
        rules: { 'no-restricted-imports': ['error', boundaries(project, { inTests: true })] },
      },
      {
        files: [`${project.root}/sim/**/*.ts`],
        rules: { 'no-restricted-imports': ['error', boundaries(project, { inTests: true, simulates: true })] },
      },
    ]),
    {
      files: [
        ...projects.filter(({ layer }) => layer === 'core').map(({ root }) => `${root}/src/**/*.ts`),
        // Hosts use ports only, so that the simulator runs them unchanged.
        'libs/replication/groups/src/**/*.ts',
        'libs/storage/wal/src/**/*.ts',
        'libs/network/messages/src/**/*.ts',
        'libs/runtime/src/requests/request-stream.ts',
        'apps/*/src/node.ts',
        'apps/storage-shard/src/node/storage-node.ts',
      ],
      excludeFiles: ['**/*.spec.ts'],
      rules: ports,
    },
    {
      files: ['apps/console/src/api/*.ts'],
      rules: { 'no-restricted-imports': ['error', { patterns: [ONLY_NEIGHBOURS] }] },
    },
    { files: ['**/*.cjs'], rules: { 'typescript/no-require-imports': 'off' } },
    {
      files: ['**/*.spec.ts', '**/testing/**/*.ts'],
      rules: { 'typescript/unbound-method': 'off' },
    },
  ],
};
