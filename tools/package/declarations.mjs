import { readFileSync } from 'node:fs';
import ts from 'typescript';

/**
 * Returns the type declarations of several source files as one file. The files may import types only from one another.
 * @param names values that the package exports; all types are exported
 * @param options with `keepsPackageImports`, the files may also import from packages
 */
export function declarations(sources, names, { keepsPackageImports = false } = {}) {
  const imports = keepsPackageImports
    ? /^(import|export) .* from ['"]\..*;\n/gm
    : /^(import|export) .* from ['"].*;\n/gm;
  const parts = sources.map((file) => {
    const { outputText, diagnostics } = ts.transpileDeclaration(readFileSync(file, 'utf8'), {
      fileName: file,
      reportDiagnostics: true,
      compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext, stripInternal: true },
    });
    for (const { messageText } of diagnostics ?? []) {
      throw new Error(`${file}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`);
    }
    return withoutOtherValues(outputText, names)
      .replaceAll(imports, '')
      .replaceAll(/^export (type )?\{[\w, ]*\};\n/gm, '');
  });
  const text = parts.join('\n');
  for (const name of names) {
    if (!new RegExp(`^export declare (function|class|const) ${name}\\b`, 'm').test(text)) {
      throw new Error(`the declaration of ${name} is missing`);
    }
  }
  // `AsyncDisposable` is part of this library. A program with an older `lib` setting needs the reference.
  return `/// <reference lib="esnext.disposable" />\n${text}`;
}

/**
 * Removes the exported functions and constants that the package does not export. A type that refers to such a constant gets its type.
 * @param {string} text declarations
 * @param {readonly string[]} names
 */
function withoutOtherValues(text, names) {
  const source = ts.createSourceFile('part.d.ts', text, ts.ScriptTarget.ES2022, true);
  let kept = text;
  for (const node of source.statements) {
    const [, name, type] = /^export declare (?:function|const) (\w+)(?:: (.*);$)?/s.exec(node.getText()) ?? [];
    if (name === undefined || names.includes(name)) continue;
    kept = kept.replace(node.getFullText(), '');
    if (type !== undefined) kept = kept.replaceAll(new RegExp(`typeof ${name}\\b`, 'g'), () => type);
  }
  return kept;
}

/**
 * Returns the exported types and interfaces of a source file, with their comments.
 * @param {string} file
 */
export function exportedTypes(file) {
  const source = ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.ES2022, true);
  return source.statements
    .filter((node) => ts.isTypeAliasDeclaration(node) || ts.isInterfaceDeclaration(node))
    .filter((node) => ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export)
    .map((node) => `${node.getFullText().trim()}\n`)
    .join('');
}
