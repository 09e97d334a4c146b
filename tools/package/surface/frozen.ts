import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const FOLDER = path.join(__dirname, 'testdata');

/** Part of the public surface. Each release has one file for each part, with one fact on each line. */
export type Part = 'types' | 'commands' | 'cluster';

/** Versions whose public surface is frozen. */
export const RELEASES: readonly string[] = readdirSync(FOLDER).filter((name) => /^\d/.test(name));

/** Built checkout of a release whose surface the tests write instead of checking it. See testdata/README.md. */
export const CHECKOUT_TO_FREEZE: string | undefined = process.env['SYNOD_FREEZE'];

export function frozen(release: string, part: Part): string[] {
  return readFileSync(path.join(FOLDER, release, `${part}.txt`), 'utf8')
    .trimEnd()
    .split('\n');
}

/** Writes one part of a release's surface. Fails if the file exists, because a frozen file never changes. */
export function freeze(checkout: string, part: Part, facts: Iterable<string>): void {
  const { version } = JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8')) as { version: string };
  mkdirSync(path.join(FOLDER, version), { recursive: true });
  writeFileSync(path.join(FOLDER, version, `${part}.txt`), `${[...new Set(facts)].sort().join('\n')}\n`, {
    flag: 'wx',
  });
}
