import { type FileSystem, isS3 } from '@synod/files';
import type { Progress } from './progress';

/** Returns a file system whose reads from S3 keep reporting progress. Otherwise a slow server would look like hanging user code. */
export function reportingProgress(fileSystem: FileSystem, progress: Progress): FileSystem {
  return {
    stat: (path) => fileSystem.stat(path),
    list: (folder, signal, prefix) => fileSystem.list(folder, signal, prefix),
    growingStamp: (path, info) => fileSystem.growingStamp(path, info),
    create: (path, spool) => fileSystem.create(path, spool),
    async open(path, stamp) {
      if (!isS3(path)) return fileSystem.open(path, stamp);
      const source = await progress.during(fileSystem.open(path, stamp));
      return {
        size: source.size,
        read: (offset, into, until) => progress.during(source.read(offset, into, until)),
        slice: (start, end) => progress.during(source.slice(start, end)),
        state: () => source.state(),
        close: () => source.close(),
      };
    },
  };
}
