import { readFileSync } from 'node:fs';
import path from 'node:path';
import { defineJob } from '../api/define-job';
import type { ReadingOptions } from '../api/job';
import { type LocalJob, runJob } from './local-engine';

/** Returns a file of the folder `testdata`. */
export function sample(name: string): Buffer {
  return readFileSync(path.join(__dirname, '../../testdata', name));
}

/** Runs a job over one document, and returns the `data` of its records. */
export async function readRecords(
  name: string,
  content: string | Uint8Array,
  options: ReadingOptions = {},
  run: Partial<LocalJob> = {},
): Promise<unknown[]> {
  const records: unknown[] = [];
  const job = defineJob({ input: { files: name, ...options }, map: ({ data }) => void records.push(data) });
  await runJob(job, { [name]: content }, run);
  return records;
}
