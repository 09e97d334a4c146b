import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { PRIVATE_FILE } from '@synod/runtime';
import type { Place } from './failure';

/**
 * File whose first line names the record on which user code is running. The worker reads the file after an executor hangs or dies.
 * Source: Dean & Ghemawat, OSDI 2004, §4.6. Differs from the paper: a file needs no signal handler, and therefore also works for SIGKILL.
 */
export class PlaceFile {
  private readonly file: number;

  constructor(path: string) {
    this.file = openSync(path, 'w', PRIVATE_FILE.mode);
  }

  enter(place: Place): void {
    writeSync(this.file, `${JSON.stringify(place)}\n`, 0);
  }

  /** Clears the current record from the file, so that no record is blamed if the executor dies outside user code. */
  leave(): void {
    writeSync(this.file, '\n', 0);
  }

  close(): void {
    closeSync(this.file);
  }
}

/**
 * Returns the record that an attempt was processing when it stopped, as written to its `PlaceFile`. Returns undefined if the file is
 * missing or names no record.
 */
export function readPlace(path: string): Place | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8').split('\n', 1)[0] as string) as Place;
  } catch {
    return undefined;
  }
}
