import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Esbuild from 'esbuild';
import { loadNative, SynodError } from '@synod/runtime';

/**
 * Code that replaces the module `synod/jobs` inside a bundle. A program therefore needs no installed package, and its bundle contains no
 * copy of the engine.
 */
const JOBS_MODULE = `
export const defineJob = (job) => ({ ...job, [Symbol.for('synod.job')]: true });
export const runLocal = () => { throw new Error('runLocal is for tests, and cannot run inside a job'); };
`;

const jobsModule: Esbuild.Plugin = {
  name: 'synod/jobs',
  setup(build) {
    build.onResolve({ filter: /^synod\/jobs$/ }, () => ({ path: '/node_modules/synod/jobs', namespace: 'synod' }));
    build.onLoad({ filter: /./, namespace: 'synod' }, () => ({ contents: JOBS_MODULE }));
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
      target: 'node20',
      // CommonJS has no `import.meta`, but many packages pass the URL to `createRequire`.
      define: { 'import.meta.url': JSON.stringify(pathToFileURL(file).href) },
      plugins: [jobsModule],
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
  const text = first.text.startsWith('Top-level await')
    ? 'a job cannot await at the top level; await the promise in an async map'
    : first.text;
  return location === null ? `${file}: ${text}` : `${location.file}:${location.line}:${location.column + 1}: ${text}`;
}
