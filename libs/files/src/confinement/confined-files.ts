import { statSync } from 'node:fs';
import path from 'node:path';
import { SynodError } from '@synod/runtime';
import type { FileSystem, Path, Sink, Source } from '../file-system';
import { ignoreAbsence } from '../local-files';
import { isS3 } from '../places';
import { type AllowedFolders, bytesOf, textOf } from './allowed-folders';
import { Confinement, naming } from './confinement';

/** Returns a file system that refuses local files outside some folders, with `permission-denied`. S3 has no links, and is not checked. */
export async function confinedFiles(files: FileSystem, folders: AllowedFolders): Promise<FileSystem> {
  const confinement = await Confinement.of(folders);
  const at = <T>(place: Path, action: (held: Path) => Promise<T>): Promise<T> =>
    isS3(place) ? action(place) : confinement.at(place, action);
  const refusePipe = (place: Path, held: Path): void => {
    if (!isS3(place) && statSync(held).isFIFO())
      throw new SynodError('invalid-argument', `${place.toString()} is no longer a file; run the job again`);
  };
  return {
    stat: (place) => at(place, (held) => files.stat(held)).catch(ignoreAbsence),
    list: (folder, signal, prefix) => at(folder, (held) => files.list(held, signal, prefix)),
    listBelow: (folder, prefix, signal) => (isS3(folder) ? files.listBelow?.(folder, prefix, signal) : undefined),
    growingStamp: (place, info) =>
      at(place, (held) => {
        refusePipe(place, held);
        return files.growingStamp(held, info);
      }),
    async open(place, stamp): Promise<Source> {
      if (isS3(place)) return files.open(place, stamp);
      // A task may open thousands of small files, so this path avoids the thread pool, as the source itself does.
      const held = confinement.hold(place);
      try {
        refusePipe(place, held.path);
        return await files.open(held.path, stamp);
      } catch (error) {
        throw naming(place, held, error);
      } finally {
        held.close();
      }
    },
    hold: (place) => confinement.hold(place),
    create: (place, spool) => (isS3(place) ? files.create(place, spool) : createIn(confinement, files, place, spool)),
  };
}

/** A sink refuses a name that exists, also a link. So it is enough to hold the folder. */
function createIn(confinement: Confinement, files: FileSystem, place: Path, spool: string): Sink {
  const { dir, base } = path.parse(textOf(place));
  const folder = confinement.hold(bytesOf(dir));
  try {
    const sink = files.create(bytesOf(path.join(textOf(folder.path), base)), spool);
    return {
      write: (bytes) => sink.write(bytes),
      finish: () => sink.finish(),
      close() {
        folder.close();
        sink.close();
      },
    };
  } catch (error) {
    folder.close();
    throw naming(bytesOf(dir), folder, error);
  }
}
