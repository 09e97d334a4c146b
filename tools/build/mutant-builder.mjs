// Bundles the simulator with one mutant at a time. A mutant is a known bug that a source patch adds to the code.
// Runs as a child process. It receives {"name","file","find","replace","outfile"}, and answers with an error message, or with an empty
// text. A patch that does not apply is an error, because it proves nothing.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { context } from 'esbuild';
import { bundleOptions, WORKSPACE } from './build.mjs';

let mutant;

const patch = {
  name: 'plant-mutant',
  setup(bundle) {
    bundle.onLoad({ filter: /\.ts$/ }, ({ path: loaded }) => {
      if (loaded !== path.join(WORKSPACE, mutant.file)) return undefined;
      return { contents: readFileSync(loaded, 'utf8').replace(mutant.find, () => mutant.replace), loader: 'ts' };
    });
  },
};

// One context for all mutants, because esbuild then parses unchanged files only once.
const bundler = await context(
  bundleOptions({
    entryPoints: [path.join(WORKSPACE, 'tools/simulator/src/seed-main.ts')],
    outfile: path.join(WORKSPACE, 'dist/seed-main.js'),
    // Each mutant runs only once, so bundling its packages would take longer than loading them.
    packages: 'external',
    // A verdict needs no stack trace, and a source map is slow to write and to read.
    sourcemap: false,
    plugins: [patch],
    metafile: true,
    write: false,
  }),
);

async function build() {
  const { name, file, find, outfile } = mutant;
  const occurrences = readFileSync(path.join(WORKSPACE, file), 'utf8').split(find).length - 1;
  if (occurrences !== 1)
    return `mutant ${name} does not apply: its text occurs ${occurrences} times in ${file}, not once`;
  const { metafile, outputFiles } = await bundler.rebuild();
  if (metafile.inputs[file] === undefined) {
    return `mutant ${name} patches ${file}, which is not part of the simulated cluster`;
  }
  for (const { path: written, contents } of outputFiles) {
    writeFileSync(path.join(path.dirname(outfile), path.basename(written)), contents);
  }
  return '';
}

process.on('message', async (received) => {
  mutant = received;
  process.send(await build().catch((error) => error.message));
});
// The parent process has ended.
process.on('disconnect', () => process.exit());
