import {
  compareBytes,
  type Entry,
  type ForwardRange,
  type KeyRange,
  type ReadPurpose,
  type SampledEntry,
  type StoredValue,
  type StoreSnapshot,
  SynodError,
} from '@synod/runtime';
import type { Unpacker } from './disk/unpacker';
import { type Bounds, boundsOf, copyOf } from './record';
import { sampleOf } from './sample';
import type { Reader } from './table';
import type { Version } from './table-folder';
import type { View } from './view';

/** Parts of the store that its snapshots use. */
export interface SnapshotContext {
  /** Place for the value that a `get` is about to copy. */
  readonly found: StoredValue;
  checkUsable(): void;
  read(range: KeyRange, held: () => View, purpose: ReadPurpose): Iterable<Entry>;
  prefetch(view: View, keys: () => readonly Uint8Array[]): Promise<void> | undefined;
  release(version: Version): void;
}

/** Snapshot of a `TableStore`: a view, and the version that keeps the view's files on disk. */
export class TableSnapshot implements StoreSnapshot {
  constructor(
    private readonly store: SnapshotContext,
    private view: View | undefined,
    private readonly version: Version,
    private readonly bounds: Bounds | undefined,
    private readonly reader: Reader,
    private readonly unpacker: Unpacker,
  ) {}

  get(key: Uint8Array): Buffer | undefined {
    const { found } = this.store;
    return this.locate(key, found) ? copyOf(found.bytes, found.start, found.end) : undefined;
  }

  locate(key: Uint8Array, into: StoredValue): boolean {
    const { bounds } = this;
    if (bounds !== undefined && (compareBytes(key, bounds.start) < 0 || compareBytes(key, bounds.end) >= 0))
      throw beyondBounds();
    return this.held().locate(key, into, this.reader);
  }

  prefetch(keys: () => readonly Uint8Array[]): Promise<void> | undefined {
    return this.view && this.store.prefetch(this.view, keys);
  }

  unpack(keys: () => readonly Uint8Array[]): void {
    const { view, unpacker, reader } = this;
    if (view === undefined || !unpacker.isNeeded) return;
    const wanted = keys();
    unpacker.unpack(reader, view.blocksOf(wanted), wanted.length);
  }

  range(range: KeyRange): Iterable<Entry> {
    this.checkInside(range);
    return this.store.read(range, () => this.held(), this.reader.purpose);
  }

  sample(range: ForwardRange, strideBytes: number): Iterable<SampledEntry | undefined> {
    this.checkInside(range);
    return sampleOf(() => this.held(), boundsOf(range), strideBytes);
  }

  release(): void {
    if (this.view !== undefined) this.store.release(this.version);
    this.unpacker.release(this.reader);
    this.view = undefined;
  }

  private held(): View {
    this.store.checkUsable();
    if (this.view === undefined) throw new SynodError('failed-precondition', 'the snapshot is released');
    return this.view;
  }

  private checkInside({ start, end }: Bounds): void {
    const { bounds } = this;
    if (bounds !== undefined && (compareBytes(start, bounds.start) < 0 || compareBytes(end, bounds.end) > 0))
      throw beyondBounds();
  }
}

function beyondBounds(): SynodError {
  return new SynodError('invalid-argument', 'the read reaches beyond the key range of its snapshot');
}
