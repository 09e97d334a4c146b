import type { Entry, FileSystem } from '@synod/files';
import { Manifests } from '../manifest/manifests';

/** Number of subfolders that one search lists one by one in object storage, which avoids the objects of all other folders. */
const SINGLE_LISTINGS = 16;
/** Smallest share of the folders with a prefix that a search must need, to list them all together. */
const NEEDED_SHARE_MIN = 1 / 8;
/** Maximum number of objects that are listed ahead. Beyond it, the search goes folder by folder. */
const AHEAD_OBJECTS_MAX = 2_000_000;

/**
 * Folder listings of one search. In object storage, a request returns 1,000 objects from any number of folders, so whole trees are listed
 * ahead. Paths of folders end with a slash.
 */
export class Listings {
  private readonly ahead = new Map<string, Entry[]>();
  private aheadObjects = 0;
  private singleListings = 0;
  readonly manifests: Manifests;

  /** @param seen receiver of the number of files in each listing */
  constructor(
    private readonly fileSystem: FileSystem,
    private readonly signal: AbortSignal | undefined,
    private readonly seen: (files: number) => void,
  ) {
    this.manifests = new Manifests(fileSystem);
  }

  /** Returns the entries of a folder, without the parts that no job has committed. May leave out the names without a prefix. */
  async entriesOf(folder: Buffer, prefix = ''): Promise<Entry[]> {
    const { fileSystem, signal } = this;
    const ahead = this.ahead.get(folder.toString());
    if (ahead !== undefined) return this.manifests.committed(folder, ahead);
    const entries = await fileSystem.list(folder, signal, prefix);
    this.seen(entries.filter(({ kind }) => kind !== 'folder').length);
    return this.manifests.committed(folder, entries, prefix);
  }

  /** Announces that the search needs everything below a folder. */
  expectTree(folder: Buffer): Promise<void> {
    return this.listAhead(folder.toString(), '', undefined);
  }

  /** Announces that the search needs some of a folder's subfolders. */
  async expectFolders(folder: Buffer, needed: readonly string[], all: readonly Entry[]): Promise<void> {
    const path = folder.toString();
    const names = needed.filter((name) => !this.ahead.has(`${path}${name}/`));
    if (names.length < 2) return;
    const prefix = names.reduce(commonStart);
    const listed = all.filter(({ name, kind }) => kind === 'folder' && name.toString().startsWith(prefix));
    if (this.singleListings + names.length <= SINGLE_LISTINGS) this.singleListings += names.length;
    else if (names.length >= NEEDED_SHARE_MIN * listed.length) await this.listAhead(path, prefix, new Set(names));
  }

  /** @param only subfolders to keep; by default, the folder itself and all subfolders */
  private async listAhead(folder: string, prefix: string, only: ReadonlySet<string> | undefined): Promise<void> {
    if (this.ahead.has(folder) || this.aheadObjects > AHEAD_OBJECTS_MAX) return;
    const pages = this.fileSystem.listBelow?.(folder, prefix, this.signal);
    if (pages === undefined) return;
    const tree = new Map<string, Entry[]>([[folder, []]]);
    for await (const page of pages) {
      this.seen(page.length);
      for (const object of page) {
        const names = object.name.toString().split('/');
        if (only?.has(names[0]!) === false) continue;
        if (++this.aheadObjects > AHEAD_OBJECTS_MAX) return;
        addObject(tree, folder, names, object);
      }
    }
    if (only !== undefined) tree.delete(folder);
    for (const [path, entries] of tree) this.ahead.set(path, entries);
  }
}

function addObject(tree: Map<string, Entry[]>, root: string, names: readonly string[], object: Entry): void {
  let folder = root;
  for (const name of names.slice(0, -1)) {
    const inner = `${folder}${name}/`;
    if (!tree.has(inner))
      tree
        .set(inner, [])
        .get(folder)!
        .push({ name: Buffer.from(name), kind: 'folder' });
    folder = inner;
  }
  // Consoles mark a folder with an empty object whose key ends in a slash.
  if (names.at(-1) !== '') tree.get(folder)!.push({ ...object, name: Buffer.from(names.at(-1)!) });
}

function commonStart(a: string, b: string): string {
  let start = '';
  for (const character of a) {
    if (!b.startsWith(start + character)) break;
    start += character;
  }
  return start;
}
