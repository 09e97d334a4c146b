import { readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';

/** Parts of the output that differ between two runs, each with its replacement. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/[\d.]+ ms|running/, 'DURATION'],
  [/a quorum of [23] of 3 acceptors: [\w ,-]+/, 'a quorum'],
  [/(instance|ballot|timestamp) [\d.]+/g, '$1 N'],
  [/(consensus|storage-shard|txn-coordinator|mapreduce-master|mapreduce-worker)-\d(?=  | votes)/g, '$1'],
  [/(?<=to mapreduce-worker)-\d/, ''],
  [/wordcount-[\w.-]+/, 'JOB'],
  [/\(\d+ steps in/, '(N steps in'],
  [/ (leader|follower|-)$/, ' ROLE'],
  [/127\.0\.0\.1:\d+/, 'ADDRESS'],
  [/\s+/g, ' '],
  [/^ | $|,$/g, ''],
];

/** Returns the lines of an output, without the parts that differ between two runs. */
export function steadyLines(output: string): string[] {
  return output
    .split('\n')
    .map((line) => VARYING.reduce((text, [part, replacement]) => text.replace(part, replacement), line))
    .filter((line) => line !== '' && line !== '…');
}

/** Returns the steps of docs/start/four-ideas.md: its blocks of commands, each with the output that the page shows for it. */
export function tourSteps(): { commands: string; shown: string }[] {
  const page = readFileSync(path.join(WORKSPACE, 'docs/start/four-ideas.md'), 'utf8');
  return [...page.matchAll(/^```sh\n([^`]*)```\n\n```text\n([^`]*)```$/gm)].map(([, commands = '', shown = '']) => ({
    commands,
    shown,
  }));
}
