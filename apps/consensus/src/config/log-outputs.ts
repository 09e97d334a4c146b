import { openSync, writeSync } from 'node:fs';
import { Writable } from 'node:stream';
import { UsageError } from '@synod/service-kit';
import { PRIVATE_FILE } from '@synod/runtime';

/**
 * Opens the log destinations listed in etcd's `--log-outputs` flag: `default`, `stderr`, `stdout`, or files to append to. `systemd/journal`
 * is treated as `default`, because systemd already sends a service's output to the journal.
 * @param standard stream for `default`
 * @throws {UsageError} if a file cannot be opened
 */
export function openLogOutputs(targets: readonly string[], standard: NodeJS.WritableStream): NodeJS.WritableStream[] {
  const streams = targets.map((target) => {
    if (target === 'default' || target === 'systemd/journal') return standard;
    if (target === 'stderr') return process.stderr;
    return target === 'stdout' ? process.stdout : fileStream(target);
  });
  return [...new Set(streams)];
}

/** Returns a stream that writes synchronously, so that no lines are lost when the process exits. */
function fileStream(path: string): Writable {
  let file: number;
  try {
    file = openSync(path, 'a', PRIVATE_FILE.mode);
  } catch (error) {
    throw new UsageError(`the log file ${path} cannot be written: ${(error as Error).message}`);
  }
  return new Writable({
    write: (line: Buffer, _, done) => {
      try {
        writeSync(file, line);
      } catch {
        // A full disk must not end the service. The line is lost.
      }
      done();
    },
  });
}
