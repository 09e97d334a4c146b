import { appendFile, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { crc32, PRIVATE_FILE, syncFolder, SynodError, type Timers } from '@synod/runtime';
import { GroupCommit } from './group-commit';
import type { Journal } from './journal';

type Change = readonly [key: string, value: string] | readonly [erasedPrefix: string];

/** Minimum growth of the file between two rewrites, in characters. */
const GROWTH_MIN = 2 ** 20;

/** Journal in one local file, for a master without a cluster. Each line holds a checksum and one batch of changes. */
export class FileJournal implements Journal {
  private readonly entries = new Map<string, string>();
  private readonly batches: GroupCommit<Change>;
  /**
   * Number of characters that may still be appended before the file is rewritten. Starts at 0, so that the first write rewrites the file
   * and drops any incomplete last line.
   */
  private room = 0;

  constructor(
    private readonly file: string,
    timers: Timers,
  ) {
    this.batches = new GroupCommit(timers, (batch) => this.write(batch));
  }

  async load(): Promise<ReadonlyMap<string, string>> {
    const lines = (await readFile(this.file, { encoding: 'utf8', flag: 'a+' })).split('\n').slice(0, -1);
    for (const [index, line] of lines.entries()) {
      const json = line.slice(line.indexOf(' ') + 1);
      // A crash can tear only the last appended line. The first line is never appended.
      const mayBeTorn = index > 0 && index === lines.length - 1;
      if (lineOf(json) === `${line}\n`) this.apply(JSON.parse(json) as Change[]);
      else if (!mayBeTorn) {
        throw new SynodError(
          'corrupt',
          `line ${index + 1} of ${this.file} is corrupt; remove the file to give up all jobs`,
        );
      }
    }
    return new Map(this.entries);
  }

  put(key: string, value: string): void {
    this.batches.add([key, value]);
  }

  erase(prefix: string): void {
    this.batches.add([prefix]);
  }

  flush(): Promise<void> {
    return this.batches.flush();
  }

  private apply(batch: readonly Change[]): void {
    for (const [key, value] of batch) {
      if (value !== undefined) this.entries.set(key, value);
      else for (const each of this.entries.keys()) if (each.startsWith(key)) this.entries.delete(each);
    }
  }

  private async write(batch: readonly Change[]): Promise<void> {
    this.apply(batch);
    const line = lineOf(JSON.stringify(batch));
    this.room -= line.length;
    if (this.room >= 0) return appendFile(this.file, line, { ...PRIVATE_FILE, flush: true });
    const whole = lineOf(JSON.stringify([...this.entries]));
    await writeFile(`${this.file}.new`, whole, { ...PRIVATE_FILE, flush: true });
    await rename(`${this.file}.new`, this.file);
    await syncFolder(path.dirname(this.file));
    this.room = Math.max(GROWTH_MIN, whole.length);
  }
}

function lineOf(json: string): string {
  return `${crc32(Buffer.from(json))} ${json}\n`;
}
