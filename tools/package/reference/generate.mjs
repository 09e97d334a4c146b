#!/usr/bin/env node
// @ts-check
// Writes the API reference with TypeDoc, from the declarations that the package ships.
//   npm run reference [-- FOLDER]      the default folder is docs/reference/api
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Application, CommentTag, Converter, TSConfigReader } from 'typedoc';
import { WORKSPACE } from '../../build/workspace.mjs';
import { declarationsOf, ENTRIES, sourcesIn } from '../entries.mjs';
import { CompactTheme, FlatRouter, gatherAliases } from './layout.mjs';
import { publicModules } from './modules.mjs';

/** Headings in the index of the module `synod`, in their order, with a pattern for the source files of each. The first match counts. */
const TOPICS = {
  Connections: /\/(connect|synod|lazy|options|errors|stories|time)\.ts$/,
  Collections: /\/(collections|declarations|bulk-work|record-writes|dry-runs|record-type|sortable-id|rules|ref)\.ts$/,
  Queries: /\/(queries|query-results|conditions|operators|orders|totals|periods|relations|builders)\.ts$/,
  'Keys and transactions': /\/(key-values|watches|transactions)\.ts$/,
  Queues: /\/(queues|handler-errors)\.ts$/,
  'Coordination and locks': /\/(coordination|locks|lock-busy-error)\.ts$/,
  Jobs: /\/jobs\.ts$/,
};

const target = path.resolve(process.argv[2] ?? path.join(WORKSPACE, 'docs/reference/api'));
const scratch = mkdtempSync(path.join(tmpdir(), 'synod-reference-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));

const modules = publicModules();
const entryPoints = Object.entries({ ...modules, 'synod/jobs': jobsDeclarations() }).map(([name, text]) =>
  save(`${path.basename(name)}.d.ts`, `/** @module ${name} */\n\n${withConstantsAsFunctions(text)}`),
);
const compilerOptions = {
  strict: true,
  module: 'preserve',
  target: 'esnext',
  types: ['node'],
  typeRoots: [path.join(WORKSPACE, 'node_modules/@types')],
  paths: { synod: ['./synod.d.ts'] },
};
const app = await Application.bootstrapWithPlugins(
  /** @type {import('typedoc').TypeDocOptions & import('typedoc-plugin-markdown').PluginOptions} */ ({
    name: 'API reference',
    entryPoints,
    tsconfig: save('tsconfig.json', JSON.stringify({ compilerOptions, files: entryPoints })),
    readme: save('README.md', introduction()),
    plugin: ['typedoc-plugin-markdown'],
    router: 'flat',
    theme: 'compact',
    out: target,
    // The workspace checks the types, and the peers of the adapters are absent here.
    skipErrorChecking: true,
    logLevel: 'Warn',
    validation: { notExported: false },
    disableSources: true,
    excludeExternals: true,
    sort: ['required-first', 'alphabetical'],
    indexFormat: 'table',
    groupOrder: [...Object.keys(TOPICS), 'Functions', 'Classes', '*'],
    membersWithOwnFile: ['Class', 'Interface', 'Function'],
    locales: { en: { kind_plural_namespace: 'Type aliases' } },
    mergeReadme: true,
    hidePageHeader: true,
    expandParameters: true,
    expandObjects: true,
    parametersFormat: 'none',
    pageTitleTemplates: { member: ({ rawName }) => rawName.replace(/<.*/s, '') },
  }),
  [new TSConfigReader()],
);
app.renderer.defineRouter('flat', FlatRouter);
app.renderer.defineTheme('compact', CompactTheme);
// TypeDoc would spell out each bound of an inherited method, which takes many lines.
app.converter.on(Converter.EVENT_CREATE_TYPE_PARAMETER, (_context, parameter) => delete parameter.type);
app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  addTopics(project);
  gatherAliases(project);
});
const project = await app.convert();
if (project !== undefined) {
  app.validate(project);
  await app.generateOutputs(project);
}
if (app.logger.hasErrors() || app.logger.hasWarnings()) process.exit(1);

/** Returns the declarations of `synod/jobs`, in which the names that it shares with `synod` lead to the pages of that module. */
function jobsDeclarations() {
  const { index, jobs } = ENTRIES;
  const isShared = (/** @type {string} */ place) => place.startsWith('libs/sdk/');
  const shared = jobs.types.filter(isShared).flatMap(sourcesIn).flatMap(exportsOf);
  const own = declarationsOf({
    ...jobs,
    names: jobs.names.filter((name) => !index.names.includes(name)),
    types: jobs.types.filter((place) => !isShared(place)),
  });
  const values = jobs.names.filter((name) => index.names.includes(name));
  return `${own}import type { ${shared.join(', ')} } from 'synod';\nexport { ${values.join(', ')} } from 'synod';\n`;
}

/**
 * Makes TypeDoc show the signatures of each constant. All constants of the package are functions.
 * @param {string} text
 */
function withConstantsAsFunctions(text) {
  return text.replaceAll(/\*\/\n(?=export declare const)/g, '\n * @function\n$&');
}

/** @param {import('typedoc').ProjectReflection} converted */
function addTopics(converted) {
  const module = converted.getChildByName(['synod']);
  for (const file of ENTRIES.index.types.flatMap(sourcesIn)) {
    const [topic] = Object.entries(TOPICS).find(([, pattern]) => pattern.test(file)) ?? [];
    if (topic === undefined) throw new Error(`TOPICS has no heading for ${file}`);
    for (const name of exportsOf(file)) {
      const exported = module?.getChildByName([name]);
      const comment = exported?.comment ?? (exported?.isDeclaration() ? exported.signatures?.[0]?.comment : undefined);
      comment?.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: topic }]));
    }
  }
}

/** @param {string} file */
function exportsOf(file) {
  return [...new Set(readFileSync(file, 'utf8').match(/(?<=^export (?:async )?\w+ )\w+/gm))];
}

function introduction() {
  const read = (/** @type {string} */ name) => readFileSync(path.join(import.meta.dirname, name), 'utf8');
  return `${read('introduction.md')}\n\`\`\`ts\n${read('example-setup.mts')}\`\`\`\n`;
}

/**
 * Writes a file into the scratch folder, and returns its path.
 * @param {string} name
 * @param {string} text
 */
function save(name, text) {
  const file = path.join(scratch, name);
  writeFileSync(file, text);
  return file;
}
