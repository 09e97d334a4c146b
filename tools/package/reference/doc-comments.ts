// Reads the doc comments of a declaration file: which are missing, and which examples they hold.
import ts from 'typescript';

export interface Example {
  /** Export or member that the example shows, such as `Collection.get`. */
  readonly name: string;
  readonly code: string;
  /** False if the block opens with `ts no-run`, because it needs more than a cluster. */
  readonly runs: boolean;
}

interface Declared {
  readonly name: string;
  /** Text of the doc comment; empty if there is none. */
  readonly comment: string;
  /** Whether it is an exported function, or a method of an exported interface or class. */
  readonly isCall: boolean;
}

const FORBIDDEN = new Set<ts.SyntaxKind | undefined>([ts.SyntaxKind.NeverKeyword, ts.SyntaxKind.UndefinedKeyword]);

/** Returns the names of the exports and members without a doc comment. */
export function uncommented(declarations: string): string[] {
  return declaredIn(declarations).flatMap(({ name, comment }) => (comment === '' ? name : []));
}

/** Returns the names of the functions and methods of which no overload has an example. */
export function callsWithoutExample(declarations: string): string[] {
  const shown = new Set(examplesIn(declarations).map(({ name }) => name));
  const calls = declaredIn(declarations).flatMap(({ name, isCall }) => (isCall ? name : []));
  return [...new Set(calls).difference(shown)];
}

export function examplesIn(declarations: string): Example[] {
  return declaredIn(declarations).flatMap(({ name, comment }) => {
    const blocks = comment.replaceAll(/^ *\* ?/gm, '').matchAll(/^```ts( no-run)?\n(.*?)^```$/gms);
    return [...blocks].map(([, noRun, code = '']) => ({ name, code, runs: noRun === undefined }));
  });
}

function declaredIn(declarations: string): Declared[] {
  const source = ts.createSourceFile('module.d.ts', declarations, ts.ScriptTarget.Latest, true);
  return source.statements
    .filter((node) => hasModifier(node, ts.SyntaxKind.ExportKeyword))
    .flatMap((node) => below(node, []));
}

/** Returns the declarations in a node, with the node itself. */
function below(node: ts.Node, owners: readonly string[]): Declared[] {
  // The comment of a call describes its parameters.
  if (hasModifier(node, ts.SyntaxKind.PrivateKeyword) || ts.isParameter(node) || isForCompiler(node)) return [];
  const name = nameOf(node);
  const path = name === undefined ? owners : [...owners, name];
  const found: Declared[] = [];
  if (name !== undefined) {
    const comment = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc).at(-1)?.getText() ?? '';
    found.push({ name: path.join('.'), comment, isCall: isCall(node) });
  }
  node.forEachChild((child) => void found.push(...below(child, path)));
  return found;
}

function nameOf(node: ts.Node): string | undefined {
  if (ts.isConstructorDeclaration(node)) return undefined;
  const isNamed =
    ts.isTypeElement(node) ||
    ts.isClassElement(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ts.isVariableDeclaration(node);
  return isNamed ? node.name?.getText() : undefined;
}

function isCall(node: ts.Node): boolean {
  // Every constant of the package is a function.
  if (ts.isFunctionDeclaration(node) || ts.isVariableDeclaration(node)) return true;
  // The language calls a method such as `[Symbol.asyncDispose]`.
  const isMethod = (ts.isMethodSignature(node) || ts.isMethodDeclaration(node)) && ts.isIdentifier(node.name);
  return isMethod && !ts.isTypeLiteralNode(node.parent);
}

/** Reports whether users never meet a node: a type that tests or bounds another one, a marker with a quoted name, or a forbidden member. */
function isForCompiler(node: ts.Node): boolean {
  if (ts.isPropertySignature(node)) return !ts.isIdentifier(node.name) || FORBIDDEN.has(node.type?.kind);
  const { parent } = node;
  return ts.isTypeParameterDeclaration(node) || (ts.isConditionalTypeNode(parent) && parent.extendsType === node);
}

function hasModifier(node: ts.Node, kind: ts.SyntaxKind): boolean {
  return ts.canHaveModifiers(node) && (ts.getModifiers(node) ?? []).some((modifier) => modifier.kind === kind);
}
