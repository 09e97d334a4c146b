import type { Draws } from './draw';
import { type SimFile, type LossPattern } from './sim-file';

export type Entry = SimFile | Folder;

/** Simulated folder. `seen` contains the current entries, `durable` the synced entries. */
export class Folder {
  readonly kind = 'folder';
  seen = new Map<string, Entry>();
  readonly durable = new Map<string, Entry>();
}

/** Atomic directory operation, such as a rename. Syncing any affected folder makes the whole operation durable. */
interface NameChange {
  readonly seq: number;
  readonly names: readonly { readonly folder: Folder; readonly name: string; readonly entry: Entry | undefined }[];
}

/** Directory tree of one disk. Until a folder is synced, a power cut may undo creations, renames and removals in this folder. */
export class FolderTree {
  readonly root = new Folder();
  private pending: NameChange[] = [];
  private seq = 0;

  /** Returns the file or folder at a path, if it exists. */
  find(parts: readonly string[]): Entry | undefined {
    let entry: Entry | undefined = this.root;
    for (const part of parts) entry = entry instanceof Folder ? entry.seen.get(part) : undefined;
    return entry;
  }

  folder(parts: readonly string[]): Folder | undefined {
    const entry = this.find(parts);
    return entry instanceof Folder ? entry : undefined;
  }

  /** Adds and removes directory entries in one atomic change. */
  change(names: NameChange['names']): void {
    for (const { folder, name, entry } of names) set(folder.seen, name, entry);
    this.pending.push({ seq: ++this.seq, names });
  }

  mark(): number {
    return this.seq;
  }

  /** Makes a folder's changes durable, up to and including the change with sequence number `mark`. */
  synced(folder: Folder, mark: number): void {
    this.pending = this.pending.filter((change) => {
      if (change.seq > mark || !change.names.some((name) => name.folder === folder)) return true;
      settle(change);
      return false;
    });
  }

  /** Simulates a power cut. Unsynced changes of files and folders may be lost. */
  crash(pattern: LossPattern, fate: Draws, filePattern: () => LossPattern): void {
    for (const change of this.pending) {
      if (pattern === 'keep' || (pattern !== 'drop' && fate.chance(1, 2))) settle(change);
    }
    this.pending = [];
    restore(this.root, fate, filePattern);
  }
}

function settle(change: NameChange): void {
  for (const { folder, name, entry } of change.names) set(folder.durable, name, entry);
}

function restore(folder: Folder, fate: Draws, filePattern: () => LossPattern): void {
  folder.seen = new Map(folder.durable);
  for (const entry of folder.seen.values()) {
    if (entry instanceof Folder) restore(entry, fate, filePattern);
    else entry.crash(filePattern(), fate);
  }
}

function set(names: Map<string, Entry>, name: string, entry: Entry | undefined): void {
  if (entry === undefined) names.delete(name);
  else names.set(name, entry);
}
