import type { Format } from '../api/job';
import type { JobSettings } from './settings';

/** Returns the format and the compression of an input file. */
export function fileFormat(name: string, { format }: JobSettings): { format: Format; gzip: boolean } {
  return { format: format === 'auto' ? formatByExtension(name) : format, gzip: /\.gz$/i.test(name) };
}

function formatByExtension(name: string): Format {
  if (/\.csv(\.gz)?$/i.test(name)) return 'csv';
  return /\.(jsonl|ndjson)(\.gz)?$/i.test(name) ? 'jsonl' : 'text';
}

/** Returns the extension of a job's output files, such as `.jsonl.gz`. Plain text has none. */
export function partExtension({ outputFormat, outputGzip }: JobSettings): string {
  return `${outputFormat === 'text' ? '' : `.${outputFormat}`}${outputGzip ? '.gz' : ''}`;
}
