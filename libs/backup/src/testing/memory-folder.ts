import { DiskFolder } from '../folders/disk-folder';
import { MemoryDisk } from './memory-disk';

/** Folder of a backup in memory, whose files a test can change. */
export class MemoryFolder extends DiskFolder {
  readonly files: Map<string, Buffer>;

  constructor(disk: MemoryDisk = new MemoryDisk()) {
    super(disk);
    this.files = disk.files;
  }

  contentsOf(name: string): Buffer {
    return this.files.get(name) ?? Buffer.alloc(0);
  }
}
