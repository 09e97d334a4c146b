// Project folders and import names of the workspace. Uses Node built-ins only.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from './workspace.mjs';

/** Returns all projects below a folder, such as `libs/algorithms/paxos`. A project is a folder with a project.json. */
export function projectsBelow(folder) {
  const entries = readdirSync(path.join(WORKSPACE, folder), { withFileTypes: true });
  if (entries.some(({ name }) => name === 'project.json')) return [folder];
  return entries.filter((entry) => entry.isDirectory()).flatMap(({ name }) => projectsBelow(`${folder}/${name}`));
}

/** Maps each path alias in tsconfig.base.json, such as `@synod/paxos`, to its source file. */
export function importNames() {
  const { compilerOptions } = JSON.parse(readFileSync(path.join(WORKSPACE, 'tsconfig.base.json'), 'utf8'));
  return Object.fromEntries(
    Object.entries(compilerOptions.paths).map(([name, [file]]) => [name, path.join(WORKSPACE, file)]),
  );
}
