import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Esbuild from 'esbuild';
import { OPERATOR_NAMES } from '@synod/records';
import { loadNative, SynodError } from '@synod/runtime';
import { VALUES_CODE } from '../gen/values-code';
import { NO_ADDONS } from '../values/errors';

/**
 * Code that replaces the module `synod/jobs` inside a bundle. A program therefore needs no installed package, and its bundle contains no
 * copy of the engine.
 */
const JOBS_MODULE = `
export { compare, Decimal } from 'synod/jobs/values';
export const defineJob = (job) => ({ ...job, [Symbol.for('synod.job')]: true });
export const definePipeline = (first, second) => ({ ...(second && first), build: second ?? first, [Symbol.for('synod.pipeline')]: true });
export const runLocal = () => { throw new Error('runLocal is for tests, and cannot run inside a job'); };
class Operator { constructor(...call) { this['synod.operator'] = () => call; } }
${OPERATOR_NAMES.map((name) => `export const ${name} = (...operands) => new Operator('${name}', operands);`).join('\n')}
`;

const VALUES_PATH = '/node_modules/synod/values';

const jobsModule: Esbuild.Plugin = {
  name: 'synod/jobs',
  setup(build) {
    build.onResolve({ filter: /^synod\/jobs$/ }, () => ({ path: '/node_modules/synod/jobs', namespace: 'synod' }));
    // A program that uses none of these values does not contain them.
    build.onResolve({ filter: /^synod\/jobs\/values$/, namespace: 'synod' }, () => ({
      path: VALUES_PATH,
      namespace: 'synod',
      sideEffects: false,
    }));
    build.onLoad({ filter: /./, namespace: 'synod' }, (file) => ({
      contents: file.path === VALUES_PATH ? VALUES_CODE : JOBS_MODULE,
    }));
  },
};

const OWN_PLACE = '__synodImportMeta';
/** Start of a source file that must stay first: an optional shebang line, and a `use strict` directive behind comments. */
const PROLOGUE = /^(#!.*\n)?((\s|\/\/.*\n|\/\*([^*]|\*(?!\/))*\*\/)*(['"])use strict\5;?)?/;

/** Gives each module its own `import.meta`, which CommonJS lacks. The paths are those on the submitter's machine. */
const importMeta: Esbuild.Plugin = {
  name: 'import.meta',
  setup(build) {
    build.onLoad({ filter: /\.[cm]?[jt]sx?$/, namespace: 'file' }, ({ path: filename }) => {
      const source = readFileSync(filename, 'utf8');
      if (!source.includes('import.meta')) return undefined;
      const meta = JSON.stringify({ url: pathToFileURL(filename).href, filename, dirname: path.dirname(filename) });
      // The declaration adds no line, so that errors name the right lines.
      return {
        contents: source.replace(PROLOGUE, (start) => `${start};var ${OWN_PLACE} = ${meta};`),
        loader: 'default',
      };
    });
  },
};

/**
 * Bundles a program (a `.ts`, `.js` or `.mjs` file) and all its imports into one CommonJS module.
 * @throws {SynodError} `invalid-argument` with file and line if the program does not compile
 */
export async function bundleProgram(file: string): Promise<Uint8Array> {
  if (!existsSync(file)) throw new SynodError('invalid-argument', `the program ${file} does not exist`);
  // Load esbuild on first use, because only a client that submits a program needs it.
  const { build } = loadNative<typeof Esbuild>('esbuild', 'compiles jobs', () => {
    // An application's bundle may lie outside the project that has the packages.
    const require = createRequire(__filename);
    return require(require.resolve('esbuild', { paths: [path.dirname(__filename), process.cwd()] }));
  });
  try {
    const { outputFiles } = await build({
      entryPoints: [path.resolve(file)],
      absWorkingDir: process.cwd(),
      bundle: true,
      write: false,
      platform: 'node',
      format: 'cjs',
      target: 'node26',
      define: { 'import.meta': OWN_PLACE },
      plugins: [jobsModule, importMeta],
      // With a source map, errors show lines of the user's source file.
      sourcemap: 'inline',
      sourcesContent: false,
      sourceRoot: path.join(process.cwd(), '/'),
      logLevel: 'silent',
    });
    return outputFiles[0]?.contents ?? new Uint8Array();
  } catch (error) {
    throw new SynodError('invalid-argument', compileError(file, error), { cause: error });
  }
}

function compileError(file: string, error: unknown): string {
  const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? [];
  if (first === undefined) return `${file} cannot be bundled: ${(error as Error).message}`;
  const { location } = first;
  const text = explained(first.text);
  return location === null ? `${file}: ${text}` : `${location.file}:${location.line}:${location.column + 1}: ${text}`;
}

function explained(problem: string): string {
  if (problem.startsWith('Top-level await'))
    return 'a job cannot await at the top level; await the promise in an async map';
  const addon = /^No loader is configured for ".node" files: (.*)/.exec(problem)?.[1];
  return addon === undefined ? problem : `cannot import ${addon}; ${NO_ADDONS}`;
}
