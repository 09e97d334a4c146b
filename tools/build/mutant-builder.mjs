// @ts-check
// Bundles the simulator with mutants, which are known bugs, each behind a switch. The first argument of the bundle turns one on from the start.
//   node tools/build/mutant-builder.mjs OUTFILE < MUTANTS.json
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { build } from 'esbuild';
import { BANNER, bundleOptions, WORKSPACE } from './build.mjs';
import { withSwitches } from './mutant-switches.mjs';

const mutants = /** @type {(import('./mutant-switches.mjs').Patch & { file: string })[]} */ (await json(process.stdin));
const unplanted = new Set(mutants);

/** @type {import('esbuild').Plugin} */
const plant = {
  name: 'plant-mutants',
  setup(bundle) {
    bundle.onLoad({ filter: /\.ts$/ }, ({ path: loaded }) => {
      const patches = mutants.filter(({ file }) => path.join(WORKSPACE, file) === loaded);
      if (patches.length === 0) return undefined;
      for (const patch of patches) unplanted.delete(patch);
      return { contents: withSwitches(readFileSync(loaded, 'utf8'), patches), loader: 'ts' };
    });
  },
};

/** @type {unknown} */
const options = bundleOptions({
  entryPoints: [path.join(WORKSPACE, 'tools/simulator/src/seed-main.ts')],
  outfile: process.argv[2],
  banner: { js: `${BANNER} globalThis.plantedMutant = process.argv[2];` },
  sourcemap: false,
  // Planted code is often dead or suspicious.
  logLevel: 'error',
  plugins: [plant],
});
await build(/** @type {import('esbuild').BuildOptions} */ (options));
// A directed test plants its mutant itself, and so can also cover code that is not simulated.
const stray = [...unplanted].find((mutant) => !('test' in mutant));
if (stray !== undefined) throw new Error(`mutant ${stray.name} patches ${stray.file}, which is not simulated`);
