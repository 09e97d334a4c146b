import BTree from 'sorted-btree';
import { type Entry, type KeyRange, locateWhole } from '../stores/point-store';
import type { Store, StoreSnapshot, StoreTransaction } from '../stores/store';

/** In-memory store for tests. Writes count as durable immediately. If a transaction throws, all its changes are undone. */
export class MemoryStore implements Store {
  readonly pendingBytes = 0;
  private tree = new BTree<Buffer, Buffer>(undefined, Buffer.compare);

  get(key: Uint8Array): Buffer | undefined {
    return copyOf(this.tree, key);
  }

  range(range: KeyRange): Iterable<Entry> {
    return walk(this.tree, range);
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    const draft = this.tree.clone();
    const result = work({
      get: (key) => copyOf(draft, key),
      range: (range) => walk(draft, range),
      put: (key, value) => void draft.set(Buffer.from(key), Buffer.from(value)),
      remove: (key) => void draft.delete(asBuffer(key)),
    });
    this.tree = draft;
    return result;
  }

  snapshot(): StoreSnapshot {
    const tree = this.tree.clone();
    return {
      get: (key) => copyOf(tree, key),
      locate: (key, into) => locateWhole(tree.get(asBuffer(key)), into),
      range: (range) => walk(tree, range),
      release: () => undefined,
    };
  }

  flush(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  get size(): number {
    return this.tree.size;
  }
}

function copyOf(tree: BTree<Buffer, Buffer>, key: Uint8Array): Buffer | undefined {
  const value = tree.get(asBuffer(key));
  return value && Buffer.from(value);
}

function* walk(tree: BTree<Buffer, Buffer>, { start, end, reverse, limit }: KeyRange): Generator<Entry> {
  const found = tree.getRange(asBuffer(start), asBuffer(end));
  if (reverse === true) found.reverse();
  for (const [key, value] of limit === undefined ? found : found.slice(0, limit)) yield { key, value };
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
