import { invariant } from '@synod/invariant';
import {
  type Entry,
  type KeyRange,
  type Store,
  STORE_KEY_BYTES_MAX,
  type StoreReader,
  locateWhole,
  type StoreSnapshot,
  type StoreTransaction,
  SynodError,
} from '@synod/runtime';
import BTree from 'sorted-btree';
import type { Draws } from './draw';
import type { CrashKind, Incarnation } from './incarnation';
import type { SimDisk } from './sim-disk';
import type { VirtualTime } from './virtual-time';

/** Sorted map with binary keys, each encoded as a string of one character per byte. */
type Tree = BTree<string, Buffer>;

/** State of the store after a transaction. */
interface Boundary {
  readonly version: number;
  readonly tree: Tree;
  readonly writtenBytes: number;
}

const byCodeUnit = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** In-memory store of one machine, which behaves like LMDB with delayed flushes. */
export class SimStore {
  private tree: Tree = new BTree<string, Buffer>(undefined, byCodeUnit);
  /** Version counter of the store's contents. A range read uses it to detect a concurrent commit. */
  private version = 0;
  /** Total size of all committed writes. */
  private writtenBytes = 0;
  /** State at the last flush. A power cut cannot lose it. */
  private flushed: Boundary = { version: 0, writtenBytes: 0, tree: this.tree.clone() };
  /** States to which a simulated crash can roll the store back. They are a random sample of the states since the last flush. */
  private candidates: Boundary[] = [];
  private readonly fate: Draws;
  private writing = false;

  constructor(
    time: VirtualTime,
    name: string,
    private readonly disk: SimDisk,
  ) {
    this.fate = time.draws('store-fate', name);
  }

  get pendingBytes(): number {
    return this.writtenBytes - this.flushed.writtenBytes;
  }

  port(inc: Incarnation): Store {
    return new StorePort(this, inc);
  }

  /** Simulates a crash. The store may lose commits since the last flush. */
  crash(kind: CrashKind): void {
    this.writing = false;
    if (kind === 'process' && this.fate.chance(3, 4)) return;
    this.tree = this.fate.pick([this.flushed, this.boundary(), ...this.candidates]).tree.clone();
    this.version++;
    this.flushed = this.boundary();
    this.candidates = [];
  }

  /** Returns a read-only view of the store, for use by tests and checkers. */
  view(): StoreReader {
    return { get: (key) => this.get(textOf(key)), range: (range) => this.range(range) };
  }

  /** Replaces the store by an empty one. */
  replace(): void {
    this.tree = new BTree<string, Buffer>(undefined, byCodeUnit);
    this.version++;
    this.flushed = this.boundary();
    this.candidates = [];
  }

  get(key: string): Buffer | undefined {
    const value = this.tree.get(key);
    return value === undefined ? undefined : Buffer.from(value);
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    if (this.writing) throw new Error('transactions cannot be nested');
    const before = this.tree.clone();
    this.writing = true;
    const transaction = new Transaction(this.tree);
    try {
      const result = work(transaction);
      this.writtenBytes += transaction.bytes;
      this.version++;
      if (this.fate.chance(1, 16)) this.remember();
      return result;
    } catch (error) {
      this.tree = before;
      throw error;
    } finally {
      transaction.end();
      this.writing = false;
    }
  }

  flush(inc: Incarnation): Promise<void> {
    const boundary = this.boundary();
    return this.disk.call(inc, 'sync', () => {
      // Flushes may finish out of order. An older flush must not replace a newer state.
      if (boundary.version < this.flushed.version) return;
      this.flushed = boundary;
      this.candidates = this.candidates.filter((candidate) => candidate.version > boundary.version);
    });
  }

  *range(range: KeyRange): Iterable<Entry> {
    const { version } = this;
    for (const entry of entriesOf(this.tree, range)) {
      invariant(
        version === this.version,
        'range-reads-one-version',
        () => 'a transaction committed during the iteration',
      );
      yield entry;
      invariant(
        version === this.version,
        'range-reads-one-version',
        () => 'a transaction committed during the iteration',
      );
    }
  }

  snapshot(): StoreSnapshot {
    const tree = this.tree.clone();
    let released = false;
    const mustBeOpen = (): void => {
      if (released) throw new Error('the snapshot is released');
    };
    const get = (key: Uint8Array): Buffer | undefined => {
      mustBeOpen();
      const value = tree.get(textOf(key));
      return value === undefined ? undefined : Buffer.from(value);
    };
    return {
      get,
      locate: (key, into) => locateWhole(get(key), into),
      range: (range) => {
        mustBeOpen();
        return { [Symbol.iterator]: () => entriesOf(tree, range) };
      },
      release: () => void (released = true),
    };
  }

  private remember(): void {
    this.candidates.push(this.boundary());
    // Drop a random candidate, so that both early and late states remain.
    if (this.candidates.length > 8) this.candidates.splice(this.fate.below(8), 1);
  }

  private boundary(): Boundary {
    return { version: this.version, writtenBytes: this.writtenBytes, tree: this.tree.clone() };
  }
}

class Transaction implements StoreTransaction {
  /** Size of the keys and values written so far. */
  bytes = 0;
  private over = false;

  constructor(private readonly tree: Tree) {}

  get(key: Uint8Array): Buffer | undefined {
    this.mustBeOpen();
    const value = this.tree.get(textOf(key));
    return value === undefined ? undefined : Buffer.from(value);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.mustBeOpen();
    this.tree.set(textOf(key), Buffer.from(value));
    this.bytes += key.length + value.length;
  }

  remove(key: Uint8Array): void {
    this.mustBeOpen();
    this.tree.delete(textOf(key));
  }

  range(range: KeyRange): Iterable<Entry> {
    this.mustBeOpen();
    return { [Symbol.iterator]: () => stepsOf(this.tree, range) };
  }

  end(): void {
    this.over = true;
  }

  private mustBeOpen(): void {
    if (this.over) throw new Error('the transaction has ended');
  }
}

/** Interface to the simulated store for one process. */
class StorePort implements Store {
  private closed = false;

  constructor(
    private readonly store: SimStore,
    private readonly inc: Incarnation,
  ) {}

  get pendingBytes(): number {
    return this.store.pendingBytes;
  }

  get(key: Uint8Array): Buffer | undefined {
    this.mustBeOpen();
    return this.store.get(textOf(key));
  }

  range(range: KeyRange): Iterable<Entry> {
    this.mustBeOpen();
    return { [Symbol.iterator]: () => this.store.range(range)[Symbol.iterator]() };
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    this.mustBeOpen();
    return this.store.transaction(work);
  }

  snapshot(): StoreSnapshot {
    this.mustBeOpen();
    return this.store.snapshot();
  }

  async flush(): Promise<void> {
    this.mustBeOpen();
    return this.store.flush(this.inc);
  }

  async close(): Promise<void> {
    this.mustBeOpen();
    this.closed = true;
    return this.store.flush(this.inc);
  }

  private mustBeOpen(): void {
    this.inc.mustLive();
    if (this.closed) throw new Error('the store is closed');
  }
}

/** Iterates over a tree that does not change. */
function* entriesOf(tree: Tree, { start, end, reverse, limit }: KeyRange): Generator<Entry> {
  const [low, high] = [latin1(start), latin1(end)];
  let left = limit ?? Infinity;
  const pairs = reverse === true ? tree.entriesReversed(high, undefined, true) : tree.entries(low);
  for (const [key, value] of pairs) {
    if (left-- <= 0 || (reverse === true ? key < low : key >= high)) return;
    yield { key: Buffer.from(key, 'latin1'), value: Buffer.from(value) };
  }
}

/** Iterates over a tree that may change during the iteration. */
function* stepsOf(tree: Tree, { start, end, reverse, limit }: KeyRange): Generator<Entry> {
  const [low, high] = [latin1(start), latin1(end)];
  let at = reverse === true ? high : low;
  let next = reverse === true ? tree.nextLowerPair(at) : tree.getPairOrNextHigher(at);
  for (let left = limit ?? Infinity; left > 0 && next !== undefined; left--) {
    const [key, value] = next;
    if (reverse === true ? key < low : key >= high) return;
    yield { key: Buffer.from(key, 'latin1'), value: Buffer.from(value) };
    at = key;
    next = reverse === true ? tree.nextLowerPair(at) : tree.nextHigherPair(at);
  }
}

/**
 * Converts a key to a string.
 * @throws {SynodError} `invalid-argument` if the key is empty or too long
 */
function textOf(key: Uint8Array): string {
  if (key.length === 0 || key.length > STORE_KEY_BYTES_MAX) {
    throw new SynodError('invalid-argument', `a key has 1 to ${STORE_KEY_BYTES_MAX} bytes, not ${key.length}`);
  }
  return latin1(key);
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}
