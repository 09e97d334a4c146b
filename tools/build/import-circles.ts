import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Pattern for `import`, `export … from` and `import('…')`. */
const IMPORT = /^(?:import|export)\s(?:[^'";]*?\sfrom\s)?'([^']+)'|\bimport\('([^']+)'\)/gm;

/** Import graph: the files that each file imports, type-only imports included. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the import graph of some files.
 * @param sources text of each file, by its path in the workspace
 * @param names path of the file for each import name, such as `@synod/paxos`
 */
export function importGraph(
  sources: ReadonlyMap<string, string>,
  names: Readonly<Record<string, string>> = {},
): ImportGraph {
  const resolve = (importer: string, name: string): string | undefined => {
    const target = name.startsWith('.') ? path.join(path.dirname(importer), name) : names[name];
    if (target === undefined) return undefined;
    const source = target.replace(/\.js$/, '.ts'); // An inline import of a value names the compiled file.
    return [source, `${target}.ts`, `${target}.tsx`, `${target}/index.ts`].find((file) => sources.has(file));
  };
  return new Map(
    [...sources].map(([file, text]) => {
      const imported = [...text.matchAll(IMPORT)].map(([, from, inline]) => resolve(file, from ?? inline ?? ''));
      return [file, imported.filter((target) => target !== undefined)];
    }),
  );
}

/** Returns import cycles, such as `a.ts → b.ts → a.ts`. May omit some, but finds at least one if the graph has any. */
export function circlesOf(graph: ImportGraph): string[] {
  const circles: string[] = [];
  const finished = new Set<string>();
  const trail: string[] = [];
  const visit = (file: string): void => {
    if (finished.has(file)) return;
    const start = trail.indexOf(file);
    if (start >= 0) {
      circles.push([...trail.slice(start), file].join(' → '));
      return;
    }
    trail.push(file);
    for (const imported of graph.get(file) ?? []) visit(imported);
    trail.pop();
    finished.add(file);
  };
  for (const file of graph.keys()) visit(file);
  return circles;
}

/** Reads all TypeScript files below some folders of the workspace. Skips generated files. */
export function readSources(workspace: string, folders: readonly string[]): Map<string, string> {
  const sources = new Map<string, string>();
  const read = (folder: string): void => {
    for (const entry of readdirSync(path.join(workspace, folder), { withFileTypes: true })) {
      const name = `${folder}/${entry.name}`;
      if (entry.isDirectory() && entry.name !== 'gen' && entry.name !== 'node_modules') read(name);
      else if (/\.tsx?$/.test(name)) sources.set(name, readFileSync(path.join(workspace, name), 'utf8'));
    }
  };
  folders.forEach(read);
  return sources;
}
