import { rmSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { Scratch } from '@synod/backup';
import { openDisk, SynodError } from '@synod/runtime';
import { inPrivateFolder } from './coordination';

/** Type of a tmpfs in Linux. Its files take memory. */
const TMPFS = 0x0102_1994;
const TMPFS_BYTES_MAX = 64 << 20;
/** Share of the free space that copies may take. The new cluster may need the rest for its replicas. */
const SPARE_SHARE = 0.1;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Runs a restore with a private temporary folder. The folder may grow large, so a signal removes it too. */
export function withScratch<T>(use: (scratch: Scratch, folder: string) => Promise<T>): Promise<T> {
  return inPrivateFolder(async (folder) => {
    const { type, bavail, bsize } = await statfs(folder);
    const spareBytes = Math.min(bavail * bsize * SPARE_SHARE, type === TMPFS ? TMPFS_BYTES_MAX : Infinity);
    const end = (signal: NodeJS.Signals): void => {
      rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
      process.kill(process.pid, signal);
    };
    for (const signal of SIGNALS) process.once(signal, end);
    try {
      return await use(new Scratch(openDisk(folder), spareBytes), folder);
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'ENOSPC') throw cause;
      const message = `the temporary folder ${tmpdir()} is full; set TMPDIR to a folder with more room`;
      throw new SynodError('failed-precondition', message, { cause });
    } finally {
      for (const signal of SIGNALS) process.off(signal, end);
    }
  });
}
