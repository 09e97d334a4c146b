import type { WatchedKeys } from '@synod/messages';
import type { ShardRouter } from '@synod/routing';
import type { Cancel, WaitPorts } from '@synod/runtime';
import { MergedChanges, type Selection } from './merged-changes';
import { type Reader, SharedReads } from './shared-reads';

/** Returns a text that is the same for equal keys. */
export function nameOfKeys({ key, isPrefix }: WatchedKeys): string {
  return `${isPrefix ? 'prefix' : 'key'} ${key.toString('latin1')}`;
}

/** Groups the watches of one client that select the same changes. */
export class EqualWatches {
  private readonly groups = new Map<string, SharedReads>();

  constructor(
    private readonly ports: WaitPorts,
    private readonly router: ShardRouter,
  ) {}

  /** Adds a watch to its group. The group ends when its last watch leaves. */
  join(selection: Selection, reader: Reader): { readonly reads: SharedReads; readonly leave: Cancel } {
    const name = `${selection.keysOnly} ${selection.roots.length} ${nameOfKeys(selection.keys)}`;
    const reads =
      this.groups.get(name) ??
      new SharedReads(this.ports, (position) => new MergedChanges(this.router, selection, position));
    this.groups.set(name, reads);
    reads.readers.add(reader);
    const leave = (): void => {
      if (reads.readers.delete(reader) && reads.readers.size === 0) this.groups.delete(name);
    };
    return { reads, leave };
  }
}
