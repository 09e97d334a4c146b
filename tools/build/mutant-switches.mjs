// @ts-check
// Plants many bugs into one source file, each behind a switch, so that one warm process can run all of them.
// Source: Untch, Offutt & Harrold, "Mutation Analysis Using Mutant Schemata", ISSTA 1993.
import ts from 'typescript';

/** @typedef {{ name: string, find: string, replace: string }} Patch */
/** @typedef {{ start: number, end: number, text: string }} Edit */

/**
 * Returns a source that behaves as if a patch were applied while `globalThis.plantedMutant` has the patch's name.
 * @param {string} source
 * @param {readonly Patch[]} patches
 * @throws {Error} if a patch does not apply, because it would prove nothing
 */
export function withSwitches(source, patches) {
  const tree = ts.createSourceFile('source.ts', source, ts.ScriptTarget.Latest, true);
  return patches
    .map((patch) => switchFor(tree, patch))
    .sort((a, b) => b.at - a.at)
    .reduce((code, { at, text }) => code.slice(0, at) + text + code.slice(at), source);
}

/**
 * Returns a patched copy of the code around a patch, and the place at which to insert it.
 * @param {ts.SourceFile} tree
 * @param {Patch} patch
 */
function switchFor(tree, patch) {
  const edit = editOf(tree.text, patch);
  const host = hostOf(tree, edit);
  if (host === undefined) throw new Error(`mutant ${patch.name} must stay within one function body or initial value`);
  const start = host.getStart();
  const copy = tree.text.slice(start, edit.start) + edit.text + tree.text.slice(edit.end, host.end);
  const isPlanted = `globalThis.plantedMutant === ${JSON.stringify(patch.name)}`;
  return ts.isBlock(host)
    ? { at: start + 1, text: `if (${isPlanted}) { ${copy} return; }` }
    : { at: start, text: `${isPlanted} ? (${copy}) : ` };
}

/**
 * Returns the part of a patch that changes something.
 * @param {string} source
 * @param {Patch} patch
 * @returns {Edit}
 */
function editOf(source, { name, find, replace }) {
  const count = source.split(find).length - 1;
  if (count !== 1) throw new Error(`mutant ${name} does not apply: its text occurs ${count} times, not once`);
  const shared = Math.min(find.length, replace.length);
  let [head, tail] = [0, 0];
  while (head < shared && find[head] === replace[head]) head++;
  while (head + tail < shared && find.at(-1 - tail) === replace.at(-1 - tail)) tail++;
  const at = source.indexOf(find);
  return { start: at + head, end: at + find.length - tail, text: replace.slice(head, replace.length - tail) };
}

/**
 * Returns the outermost function body around an edit, or else the initial value of a field or constant.
 * @param {ts.Node} node
 * @param {Edit} edit
 * @returns {ts.Node | undefined}
 */
function hostOf(node, edit) {
  return node.forEachChild((child) => {
    if (child.getStart() > edit.start || child.end < edit.end) return undefined;
    if (ts.isFunctionLike(node) && 'body' in node && node.body === child) return child;
    return hostOf(child, edit) ?? ('initializer' in node && node.initializer === child ? child : undefined);
  });
}
