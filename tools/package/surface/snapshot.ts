import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** Part of the public surface. Each has a file in testdata/, with one fact on each line. */
export type Part = 'types' | 'commands' | 'cluster';

export function snapshotOf(part: Part): string[] {
  return readFileSync(fileOf(part), 'utf8').trimEnd().split('\n');
}

/** Replaces one part of the snapshot if `SYNOD_UPDATE_SURFACE=1` asks for it. See testdata/README.md. */
export function updateIfAsked(part: Part, facts: Iterable<string>): void {
  if (process.env['SYNOD_UPDATE_SURFACE'] === '1')
    writeFileSync(fileOf(part), `${[...new Set(facts)].sort().join('\n')}\n`);
}

function fileOf(part: Part): string {
  return path.join(__dirname, 'testdata', `${part}.txt`);
}
