// Turns the examples of doc comments into the files of a user's project, in which the package is installed.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import type { Example } from './doc-comments';

export interface ExampleFile extends Example {
  readonly file: string;
  /** Example with the imports that its reader would add. */
  readonly source: string;
  /** Lines that its comments promise, in the form `console.log(…); // line`. */
  readonly promised: readonly string[];
}

export interface Outcome {
  readonly file: string;
  readonly printed: readonly string[];
  readonly error?: string;
}

/** Files that the examples need beside them, by name. `example-runner.mts` runs the examples that its arguments name. */
export const SUPPORT_FILES: Readonly<Record<string, string>> = Object.fromEntries(
  ['example-setup.mts', 'example-runner.mts'].map((name) => [name, readFileSync(path.join(__dirname, name), 'utf8')]),
);

/**
 * Returns a file for each example.
 * @param modules text of the declarations of each module from which the examples may take names; the first that has a name gives it
 */
export function exampleFiles(
  prefix: string,
  examples: readonly Example[],
  modules: Readonly<Record<string, string>>,
): ExampleFile[] {
  const sources = { ...modules, './example-setup.mts': SUPPORT_FILES['example-setup.mts'] ?? '' };
  const exports = Object.entries(sources).flatMap(([module, text]) =>
    [...text.matchAll(/^export (?:declare )?(\w+) (\w+)/gm)].map(([, kind, name]) => ({ module, kind, name })),
  );
  return examples.map((example, index) => {
    const imports = freeNames(example.code).flatMap((name) => {
      const found = exports.find((each) => each.name === name);
      if (found === undefined) return [];
      const isType = found.kind === 'interface' || found.kind === 'type';
      return `import ${isType ? 'type ' : ''}{ ${name} } from '${found.module}';\n`;
    });
    return {
      ...example,
      file: `${prefix}-${index}-${example.name.replaceAll(/[^\w.]/g, '')}.ts`,
      source: `${imports.join('')}${example.code}export {};\n`,
      promised: example.code.match(/(?<=^console\.log\(.*\); \/\/ ).*/gm) ?? [],
    };
  });
}

/** Returns a line for each example that failed, or did not print the promised lines in their order. */
export function brokenExamples(examples: readonly ExampleFile[], outcomes: readonly Outcome[]): string[] {
  return examples.flatMap(({ file, promised }) => {
    const { printed, error } = outcomes.find((each) => each.file === file) ?? { printed: [], error: 'did not run' };
    if (error !== undefined) return `${file}: ${error}`;
    let next = 0;
    for (const line of printed) if (line === promised[next]) next++;
    return next === promised.length ? [] : `${file}: promises ${promised[next]}, and prints ${printed.join(' | ')}`;
  });
}

/** Returns the identifiers of a program that it does not declare at its top level. */
function freeNames(code: string): string[] {
  const source = ts.createSourceFile('example.ts', code, ts.ScriptTarget.Latest, true);
  const used = new Set<string>();
  const declared = new Set<string>();
  const visit = (node: ts.Node, isTopLevel: boolean): void => {
    const { parent } = node;
    if (ts.isIdentifier(node)) {
      const isName = 'name' in parent && parent.name === node && !ts.isShorthandPropertyAssignment(parent);
      const isMember =
        ts.isPropertyAccessExpression(parent) || ts.isObjectLiteralElement(parent) || ts.isTypeElement(parent);
      if (!isName) used.add(node.text);
      else if (isTopLevel && !isMember) declared.add(node.text);
    }
    const opensScope = ts.isBlock(node) || ts.isParameter(node) || ts.isIterationStatement(node, false);
    node.forEachChild((child) => visit(child, isTopLevel && !opensScope));
  };
  source.forEachChild((child) => visit(child, true));
  return [...used.difference(declared)];
}
