import { type Entry, type FileSystem, isS3, isSystemError, S3Error } from '@synod/files';
import { SynodError } from '@synod/runtime';
import { COMMIT_MARKER, MANIFEST, type OutputManifest, readManifest, replacedMeanwhile } from './output-manifest';
import { folderAndName, isPartitionPath, isPartName } from './part-names';

/** Path with one character for each byte, because a name need not be valid UTF-8. The path of a folder ends with a slash. */
type Place = string;

/** Folder that has a manifest, or that a job has claimed. */
interface Output {
  readonly root: Place;
  /** Absent until the first commit has ended. */
  readonly manifest: (OutputManifest & { readonly stamp: string }) | undefined;
  /** Committed entries of each folder by name: the size of a part, or `folder`. */
  readonly contents: ReadonlyMap<Place, ReadonlyMap<string, number | 'folder'>>;
}

/** Manifests that one reader has met. Each is read once, so the reader sees one version of an output, even if a job replaces it. */
export class Manifests {
  /** Output whose root is a folder. */
  private readonly roots = new Map<Place, Promise<Output | undefined>>();
  /** Folders in which the manifests have parts. */
  private readonly known = new Set<Place>();

  constructor(private readonly fileSystem: FileSystem) {}

  /** Returns the manifest of the output that has a file as a part; undefined for any other file. */
  async ofFile(file: Buffer): Promise<OutputManifest | undefined> {
    const [folder, name] = folderAndName(file.toString('latin1'));
    const output = isPartName(name) ? await this.around(folder).catch(ignoreDenial) : undefined;
    return output?.contents.get(folder)?.has(name) === true ? output.manifest : undefined;
  }

  /**
   * Returns the entries of a folder without the parts that no manifest has committed. Any other folder keeps all entries.
   * @param path path of the folder, with a slash at its end
   * @param prefix start of the names to which the listing was limited
   * @throws {SynodError} `failed-precondition` if the parts differ from the manifest; `unavailable` if a job has replaced them meanwhile
   */
  async committed(path: Buffer, entries: Entry[], prefix = ''): Promise<Entry[]> {
    const folder = path.toString('latin1');
    const listed = new Map(entries.map((entry) => [entry.name.toString('latin1'), entry]));
    const names = [...listed.keys()];
    const isUnmarked = prefix === '' && !listed.has(MANIFEST) && !listed.has(COMMIT_MARKER);
    if (isUnmarked && !this.roots.has(folder)) this.roots.set(folder, Promise.resolve(undefined));
    // A limited listing does not show the manifest. A request for it is needed only where an output can have its files.
    const mayBeOutput = names.some((name) => isPartName(name) || isPartitionPath(`${name}/`));
    if (prefix !== '' && !mayBeOutput && !this.known.has(folder)) return entries;
    const output = await this.around(folder);
    if (output === undefined && (isS3(path) || !names.some(isPartName))) return entries;
    try {
      return await (output === undefined ? this.described(folder, listed) : this.checked(output, folder, listed));
    } finally {
      // On a disk, the next output has parts of the same names.
      if (!isS3(path)) await this.refuseReplaced(output?.root ?? folder, output);
    }
  }

  /** Returns the output to which a folder belongs, as its root or as a partition. */
  private async around(folder: Place): Promise<Output | undefined> {
    const own = await this.roots.getOrInsertComputed(folder, () => this.read(folder));
    const [parent, name] = folderAndName(folder.slice(0, -1));
    if (own !== undefined || !isPartitionPath(`${name}/`)) return own;
    // A reader may have the right to one partition alone.
    return this.around(parent).catch(ignoreDenial);
  }

  private async read(root: Place): Promise<Output | undefined> {
    const marks = (await this.fileSystem.list(bytesOf(root), undefined, '_')).map(({ name }) => name.toString());
    if (!marks.includes(MANIFEST) && !marks.includes(COMMIT_MARKER)) return undefined;
    const manifest = await readManifest(this.fileSystem, bytesOf(root));
    if (manifest === undefined && !marks.includes(COMMIT_MARKER)) return undefined;
    const contents = new Map<Place, Map<string, number | 'folder'>>();
    for (const { name: path, size } of manifest?.parts ?? []) {
      const names = path.split('/');
      let folder = root;
      for (const [depth, name] of names.entries()) {
        contents.getOrInsertComputed(folder, () => new Map()).set(name, depth === names.length - 1 ? size : 'folder');
        folder += `${name}/`;
      }
    }
    for (const folder of contents.keys()) this.known.add(folder);
    return { root, manifest, contents };
  }

  /** Returns the entries of a folder of an output. A listing may be older than the manifest, so the manifest adds what the listing lacks. */
  private async checked(output: Output, folder: Place, listed: ReadonlyMap<string, Entry>): Promise<Entry[]> {
    const wanted = output.contents.get(folder) ?? new Map<string, number>();
    const entries: Entry[] = [];
    for (const [name, entry] of listed) {
      if (wanted.has(name) || name === COMMIT_MARKER) continue;
      if (!isPartName(name)) entries.push(entry);
      // Only object storage shows the parts of an unfinished commit. On a disk, a person has added the file.
      else if (!isS3(folder) && output.manifest !== undefined) throw differs(output, folder + name, 'is no part of it');
    }
    for (const [name, size] of wanted) {
      const entry = listed.get(name) ?? { name: bytesOf(name), kind: size === 'folder' ? size : 'file' };
      if (size === 'folder' && listed.has(name)) {
        entries.push(entry);
        continue;
      }
      const info = entry.info ?? (await this.fileSystem.stat(bytesOf(folder + name)));
      if (info !== undefined && (size === 'folder' || info.size === size)) {
        entries.push({ ...entry, info });
        continue;
      }
      await this.refuseReplaced(output.root, output);
      throw differs(output, folder + name, info ? `has ${info.size} bytes instead of ${size}` : 'is missing');
    }
    return entries;
  }

  /** Returns the entries of a folder without a manifest, with the present version of each part. */
  private async described(folder: Place, listed: ReadonlyMap<string, Entry>): Promise<Entry[]> {
    const entries: Entry[] = [];
    for (const [name, entry] of listed) {
      const isPart = entry.kind === 'file' && isPartName(name);
      const info = isPart ? await this.fileSystem.stat(bytesOf(folder + name)) : undefined;
      entries.push(info === undefined ? entry : { ...entry, info });
    }
    return entries;
  }

  /** Throws if a folder has another manifest than that of `output` by now. */
  private async refuseReplaced(root: Place, output: Output | undefined): Promise<void> {
    const { manifest } = output ?? {};
    const now = await (manifest === undefined
      ? readManifest(this.fileSystem, bytesOf(root))
      : this.fileSystem.stat(bytesOf(root + MANIFEST)));
    if (now?.stamp !== manifest?.stamp) throw replacedMeanwhile(bytesOf(root));
  }
}

function differs({ root }: Output, file: Place, problem: string): SynodError {
  const [folder, path] = [root, file].map((it) => bytesOf(it).toString());
  return new SynodError(
    'failed-precondition',
    `${folder} is the output of a job, but ${path} ${problem}; run the job again, or remove ${MANIFEST} to read the folder as it is`,
  );
}

function bytesOf(place: Place): Buffer {
  return Buffer.from(place, 'latin1');
}

function ignoreDenial(error: unknown): undefined {
  if (error instanceof S3Error && error.status === 403) return;
  if (error instanceof SynodError && error.kind === 'permission-denied') return;
  if (!isSystemError(error) || error.code !== 'EACCES') throw error;
}
