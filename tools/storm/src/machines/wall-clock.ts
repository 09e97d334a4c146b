import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the path of libfaketime's variant for programs with threads; undefined if it is not installed. */
export function faketimeLibrary(): string | undefined {
  const folders = ['/usr/lib', '/usr/lib64', '/usr/local/lib'].filter((folder) => existsSync(folder));
  return folders
    .flatMap((folder) => [folder, ...readdirSync(folder).map((name) => path.join(folder, name))])
    .map((folder) => path.join(folder, 'faketime/libfaketimeMT.so.1'))
    .find((file) => existsSync(file));
}

/** Adjustable wall clock of one machine. Setting it does not affect the monotonic clock, just as on a real machine. */
export class WallClock {
  /** Variables that make a process use this clock. */
  readonly environment: NodeJS.ProcessEnv;

  constructor(private readonly file: string) {
    this.environment = {
      LD_PRELOAD: faketimeLibrary(),
      FAKETIME_TIMESTAMP_FILE: file,
      // A process reads the file again after one second.
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    };
    this.set(0);
  }

  /** Sets the clock's offset from the real time. */
  set(offsetSeconds: number): void {
    // No process may read a half-written file.
    writeFileSync(`${this.file}.new`, `${offsetSeconds < 0 ? '' : '+'}${offsetSeconds}\n`);
    renameSync(`${this.file}.new`, this.file);
  }
}
