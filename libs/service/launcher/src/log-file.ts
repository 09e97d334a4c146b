import { appendFileSync, existsSync, lstatSync, mkdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { Writable } from 'node:stream';
import { PRIVATE_FILE, PRIVATE_FOLDER } from '@synod/runtime';

/** Size at which a log file is rotated. It holds about 100,000 lines. */
export const LOG_FILE_BYTES_MAX = 16 * 2 ** 20;
const AUDIT_MARK = '"message":"audit"';

/**
 * Returns a stream that appends to the log file of a node. Each write must be a whole line.
 *
 * A full file becomes `FILE.1`, and replaces the earlier one. Audit lines also go to `FILE.audit`, which is never rotated, so that a flood
 * of other lines cannot erase them. No file stays open, so an operator may delete or move any of them at any time.
 *
 * A line that cannot be written is lost, because a full disk must not end the cluster.
 * @param onLoss gets the reason for the first of the lines that are lost in a row
 */
export function openLogFile(
  file: string,
  onLoss = (text: string): void => void process.stderr.write(`error: ${text}\n`),
): Writable {
  let isFailing = false;
  return new Writable({
    write(line: Buffer, _, done): void {
      try {
        makeRoom(file, line.length);
        appendFileSync(file, line, PRIVATE_FILE);
        if (line.includes(AUDIT_MARK)) appendFileSync(`${file}.audit`, line, PRIVATE_FILE);
        isFailing = false;
      } catch (error) {
        if (!isFailing) onLoss(`lines of ${file} are lost: ${(error as Error).message}`);
        isFailing = true;
      }
      done();
    },
  });
}

function makeRoom(file: string, lineBytes: number): void {
  const [stats, folder] = [lstatSync(file, { throwIfNoEntry: false }), path.dirname(file)];
  if (stats === undefined) {
    // Not recursive: a late line must not bring back the folder of a deleted cluster.
    if (!existsSync(folder)) mkdirSync(folder, PRIVATE_FOLDER.mode);
  } else if (stats.isFile() && stats.size + lineBytes > LOG_FILE_BYTES_MAX) {
    renameSync(file, `${file}.1`);
  }
}
