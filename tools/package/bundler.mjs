// @ts-check
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { bundleOptions, forFastLoading } from '../build/build.mjs';
import { directImports } from '../build/direct-imports.mjs';

/** Bundles keep their names for stack traces, and lose only spaces and comments. Node prints the whole line of an uncaught error. */
const COMPACT = { minifyWhitespace: true, lineLimit: 160, sourcemap: false };

/** Writes the bundles of one package, and records the files that they contain. */
export class Bundler {
  /** Paths of all bundled files, relative to the workspace. @type {Set<string>} */
  inputs = new Set();

  /**
   * @param {string} file path of the bundle
   * @param {import('esbuild').BuildOptions} options
   */
  async write(file, options) {
    const plugins = [directImports, ...(options.plugins ?? [])];
    const { outputFiles = [], metafile } = await build(
      bundleOptions({ ...COMPACT, ...options, plugins, outfile: file, write: false, metafile: true }),
    );
    for (const { inputs } of Object.values(metafile?.outputs ?? {}))
      for (const [input, { bytesInOutput }] of Object.entries(inputs)) if (bytesInOutput > 0) this.inputs.add(input);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, forFastLoading(outputFiles[0]?.text ?? ''));
  }
}
