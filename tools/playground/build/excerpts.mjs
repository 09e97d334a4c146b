// Copies functions from the repository into the page, so that the page always shows the code that it runs.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { WORKSPACE } from '../../build/workspace.mjs';

/** Returns a function or method with its doc comment. Throws if the file has no function of that name. */
export function excerptOf([file, name]) {
  const source = parse(file);
  const declaration = find(source, (node) => ts.isFunctionLike(node) && node.body && node.name?.getText() === name);
  if (declaration === undefined) throw new Error(`the playground shows the function ${name}, but ${file} has none`);
  const lineOf = (position) => source.getLineAndCharacterOfPosition(position).line;
  const first = lineOf(declaration.getStart(source, true));
  const lines = source.text.split('\n').slice(first, lineOf(declaration.getEnd()) + 1);
  const indent = lines[0].search(/\S/);
  return { file, line: first + 1, code: unwrapped(lines.map((line) => line.slice(indent)).join('\n')) };
}

/** Fits comments to the narrow page: joins the lines of a sentence, so that the page can wrap them again, and drops the tags. */
function unwrapped(code) {
  return code.replace(/^( *(?:\*|\/\/) .*[^.:\n])\n *(?:\*|\/\/) (?![-@])/gm, '$1 ').replace(/^ *\* @.*\n/gm, '');
}

/** Returns the patch of a mutant, with the file and line that it changes. */
export function patchOf({ file, find, replace }) {
  const { text } = parse(file);
  const line = text.slice(0, text.indexOf(find)).split('\n').length;
  return { file, line, find, replace };
}

function parse(file) {
  return ts.createSourceFile(file, readFileSync(path.join(WORKSPACE, file), 'utf8'), ts.ScriptTarget.Latest, true);
}

function find(node, matches) {
  return matches(node) ? node : ts.forEachChild(node, (child) => find(child, matches));
}
