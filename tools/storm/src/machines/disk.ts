import { appendFile, mkdir, rm, statfs } from 'node:fs/promises';
import path from 'node:path';
import { spaceOf } from '@synod/runtime';
import { command } from './command';

const MIB = 1024 * 1024;
/** Size of a machine's disk. The logs and stores of its nodes need less than half, however long the storm lasts. */
const DISK_BYTES = 1_024 * MIB;
/** Value of `--disk-reserve-bytes`. With less free space, nodes refuse new data. */
export const RESERVE_BYTES = 32 * MIB;

/** Small file system in memory, which holds the data folders of one machine. */
export class Disk {
  private readonly ballast: string;

  constructor(readonly folder: string) {
    this.ballast = path.join(folder, 'ballast');
  }

  async mount(): Promise<void> {
    await mkdir(this.folder, { recursive: true });
    await command('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'storm', this.folder]);
  }

  async freeBytes(): Promise<number> {
    return spaceOf(await statfs(this.folder)).freeBytes;
  }

  /** Reduces the free space to half of the disk reserve. Shrinking the file system is much cheaper than writing hundreds of megabytes. */
  async shrink(): Promise<void> {
    await this.resize(DISK_BYTES - (await this.freeBytes()) + RESERVE_BYTES / 2);
  }

  /** Fills the disk until the kernel refuses a write with ENOSPC. */
  async fill(): Promise<void> {
    await this.shrink();
    const block = Buffer.alloc(4 * MIB);
    try {
      for (;;) await appendFile(this.ballast, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
  }

  /** Gives the space back. */
  async free(): Promise<void> {
    await rm(this.ballast, { force: true });
    await this.resize(DISK_BYTES);
  }

  private async resize(bytes: number): Promise<void> {
    await command('mount', ['-o', `remount,size=${bytes}`, this.folder]);
  }
}
