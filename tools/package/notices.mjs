// @ts-check
// The file THIRD-PARTY-NOTICES.txt. Licences such as MIT and Apache demand that their text goes with each copy of the code.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';
import { readJson } from './json.mjs';

const NOTICE_FILE = /^(licen[cs]e|copying|notice|copyrightnotice)([-.].*)?$/i;
/** Licences that ask for nothing but their notices. A package with any other one needs a decision, and so fails the build. */
const PERMISSIVE = ['0BSD', 'Apache-2.0', 'BSD-2-Clause', 'BSD-3-Clause', 'ISC', 'MIT'];
/** Packages without a licence file, and a package of the same makers and the same licence that has one. */
const BORROWED = /** @type {const} */ ([[/^@aws-sdk\//, 'node_modules/@aws-sdk/credential-provider-ini']]);
const RULE = '='.repeat(100);

/**
 * Returns the notices of all packages that have code in a bundle.
 * @param {Iterable<string>} inputs paths of the bundled files, relative to the workspace
 */
export function noticesOf(inputs) {
  const folders = new Set([...inputs].flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  /** Titles of the packages, by the text that they share. @type {Map<string, Set<string>>} */
  const titles = new Map();
  for (const folder of [...folders].sort()) {
    /** @type {{ name: string, version: string, license: string }} */
    const { name, version, license } = readJson(path.join(WORKSPACE, folder, 'package.json'));
    if (!PERMISSIVE.includes(license))
      throw new Error(`${name} has the licence ${license}, which the package may not bundle`);
    const text = textIn(folder) || textIn(BORROWED.find(([pattern]) => pattern.test(name))?.[1]);
    if (text === '') throw new Error(`${name} has no licence file`);
    titles.set(text, (titles.get(text) ?? new Set()).add(`${name} ${version} (${license})`));
  }
  const sections = [...titles].map(([text, names]) => `${RULE}\n${[...names].join('\n')}\n${RULE}\n\n${text}\n`);
  return [
    "The bundles of this package contain code of the following packages. Synod's own licence is in LICENSE.\n",
    ...sections,
  ].join('\n');
}

/** @param {string | undefined} folder */
function textIn(folder) {
  if (folder === undefined || !existsSync(path.join(WORKSPACE, folder))) return '';
  const files = readdirSync(path.join(WORKSPACE, folder)).filter((name) => NOTICE_FILE.test(name));
  return files.map((name) => readFileSync(path.join(WORKSPACE, folder, name), 'utf8').trim()).join('\n\n');
}
