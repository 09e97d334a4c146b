// A job that writes into the store keeps its progress in rows of the store. Scans and backups omit these rows.

// The zero byte sorts before the results. The shard of the job's rows is thus the anchor of each commit, and needs no prepare phase.
export const JOB_ROWS_PREFIX = '\0synod/jobs/';

/**
 * Returns the key of a row in which a job stores its progress. All rows of a job are in one shard.
 * @param name name of the row; empty for the job's main row, whose key is a prefix of the other rows' keys
 */
export function jobRowKey(job: string, name = ''): Buffer {
  return Buffer.from(`${JOB_ROWS_PREFIX}{${job}}/${name}`);
}

export function isJobRowKey(key: Uint8Array): boolean {
  for (let at = 0; at < JOB_ROWS_PREFIX.length; at++) if (key[at] !== JOB_ROWS_PREFIX.charCodeAt(at)) return false;
  return true;
}
