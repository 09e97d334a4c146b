import type { JobSettings } from './settings';

/** Returns the extension of a job's output files, such as `.jsonl.gz`. Plain text has none. */
export function partExtension({ outputFormat, outputGzip }: JobSettings): string {
  return `${outputFormat === 'text' ? '' : `.${outputFormat}`}${outputGzip ? '.gz' : ''}`;
}
