// Compiles some of the simulator's mutants into one bundle, each behind a switch. A mutant is a text patch. The function that it patches
// gets a second, patched copy of its body, which runs if the global variable `plantedBug` holds the mutant's name.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { WORKSPACE } from '../../build/workspace.mjs';

/** Returns an esbuild plugin that adds the given mutants. */
export function bugSwitch(mutants) {
  return {
    name: 'bug-switch',
    setup(build) {
      build.onLoad({ filter: /\.ts$/ }, ({ path: file }) => {
        const own = mutants.filter((mutant) => path.join(WORKSPACE, mutant.file) === file);
        return own.length === 0
          ? undefined
          : { contents: own.reduce(withSwitch, readFileSync(file, 'utf8')), loader: 'ts' };
      });
    },
  };
}

function withSwitch(source, { name, file, find, replace }) {
  if (source.split(find).length !== 2) throw new Error(`the text of mutant ${name} must occur exactly once in ${file}`);
  const start = source.indexOf(find);
  const body = enclosingBody(
    ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true),
    start,
    start + find.length,
  );
  if (body === undefined) throw new Error(`mutant ${name} patches ${file} outside of any function`);
  const [open, close] = [body.getStart(), body.getEnd()];
  const original = source.slice(open, close);
  const patched = original.replace(find, () => replace);
  return `${source.slice(0, open)}{ if (globalThis.plantedBug === '${name}') ${patched} else ${original} }${source.slice(close)}`;
}

/** Returns the body of the innermost function that contains the range from `start` to `end`. */
function enclosingBody(node, start, end) {
  if (node.getStart() > start || node.getEnd() < end) return undefined;
  const inner = ts.forEachChild(node, (child) => enclosingBody(child, start, end));
  return inner ?? (ts.isBlock(node) && ts.isFunctionLike(node.parent) ? node : undefined);
}
