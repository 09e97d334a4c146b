import type { FileSystem } from '@synod/files';
import { type OutputManifest, readManifest } from './output-manifest';

/** Manifests that one reader has met. Each is read once. Paths of folders end with a slash. */
export class Manifests {
  private readonly read = new Map<string, Promise<OutputManifest | undefined>>();

  constructor(private readonly fileSystem: FileSystem) {}

  /** Returns the manifest of the output that has a file as a part; undefined for any other file. */
  async ofFile(file: Buffer): Promise<OutputManifest | undefined> {
    const folder = file.subarray(0, file.lastIndexOf('/') + 1);
    const name = file.subarray(folder.length).toString();
    const manifest = await this.read.getOrInsertComputed(folder.toString('latin1'), () =>
      readManifest(this.fileSystem, folder),
    );
    return manifest?.parts.some((part) => part.name === name) === true ? manifest : undefined;
  }
}
