// @ts-check
// The public modules of the package, with the declarations that it ships.
import { adapterDeclarations, ADAPTERS } from '../adapters.mjs';
import { declarationsOf, ENTRIES } from '../entries.mjs';

/**
 * Returns the text of each module's declaration file, by the name that a program imports.
 * @returns {Record<string, string>}
 */
export function publicModules() {
  const entries = Object.entries(ENTRIES).map(([name, entry]) => [
    name === 'index' ? 'synod' : `synod/${name}`,
    declarationsOf(entry),
  ]);
  const adapters = Object.entries(ADAPTERS).map(([name, exported]) => [
    `synod/${name}`,
    adapterDeclarations(name, exported),
  ]);
  return Object.fromEntries([...entries, ...adapters]);
}
