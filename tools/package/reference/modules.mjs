// @ts-check
// The public modules of the package, with the declarations that it ships.
import { adapterDeclarations, ADAPTERS } from '../adapters.mjs';
import { declarationsOf, ENTRIES } from '../entries.mjs';

/**
 * Returns the text of each module's declaration file, by the name that a program imports.
 * @returns {Record<string, string>}
 */
export function publicModules() {
  /** @type {Record<string, string>} */
  const modules = {};
  for (const [name, entry] of Object.entries(ENTRIES))
    modules[name === 'index' ? 'synod' : `synod/${name}`] = declarationsOf(entry);
  for (const [name, exported] of Object.entries(ADAPTERS))
    modules[`synod/${name}`] = adapterDeclarations(name, exported);
  return modules;
}
