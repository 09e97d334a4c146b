import { invariant } from '@synod/invariant';
import type { StoreTransaction } from '@synod/runtime';
import { entryOf, type KeySpace, type Latest, type Meta, moveLease, type Version } from './key-space';
import type { KeyValue, LeaseId, Revision } from './requests';
import type { Change, ChangeEvent, VersionPlace } from './results';

const NO_BYTES = Buffer.alloc(0);

/**
 * Collects the changes of one command and gives them one new revision. A command that changes nothing gets no revision. Invariant
 * `revision-grows-by-one`: no two commands have the same revision, and no revision is skipped.
 */
export class RevisionWriter {
  private events: ChangeEvent[] = [];
  private readonly before: Meta;
  /** Revision to assign to this command's changes. */
  private readonly next: Revision;

  constructor(
    readonly keySpace: KeySpace,
    readonly transaction: StoreTransaction,
    /**
     * The other of the two key spaces, client and internal (see `KeySpaces`). This writer changes no keys in it. If a key is attached to a
     * lease from the other key space, the writer moves that lease into its own.
     */
    private readonly other: KeySpace,
  ) {
    this.before = keySpace.meta(transaction);
    this.next = this.before.revision + 1n;
  }

  get compacted(): Revision {
    return this.before.compacted;
  }

  /** Current revision, including the changes made so far. */
  get revision(): Revision {
    return this.events.length > 0 ? this.next : this.before.revision;
  }

  /** Reports whether a lease exists in either key space. */
  hasLease(id: LeaseId): boolean {
    const { keySpace, other, transaction } = this;
    return (keySpace.lease(transaction, id) ?? other.lease(transaction, id)) !== undefined;
  }

  latest(key: Buffer): Latest | undefined {
    const latest = this.keySpace.latest(this.transaction, key);
    return latest !== undefined && latest.version > 0n ? latest : undefined;
  }

  /** Returns the newest version of a key, including its value. Returns undefined if the key does not exist. */
  entry(key: Buffer): KeyValue | undefined {
    const latest = this.latest(key);
    const version = latest && this.keySpace.version(this.transaction, latest.place);
    return version && entryOf(version);
  }

  put(key: Buffer, value: Buffer, lease: LeaseId): void {
    const replaced = this.keySpace.latest(this.transaction, key);
    const alive = replaced !== undefined && replaced.version > 0n ? replaced : undefined;
    this.reattach(key, alive?.lease ?? 0n, lease);
    const place = this.nextPlace();
    const version: Version = {
      place,
      key,
      value,
      createRevision: alive?.createRevision ?? place.revision,
      version: (alive?.version ?? 0n) + 1n,
      lease,
      previous: replaced?.place,
    };
    this.add('put', version, alive?.place);
  }

  /** Deletes a key. The key must exist. */
  remove(key: Buffer, alive: Latest): void {
    this.reattach(key, alive.lease, 0n);
    const place = this.nextPlace();
    const version = { place, key, value: NO_BYTES, createRevision: 0n, version: 0n, lease: 0n, previous: alive.place };
    this.add('delete', version, alive.place);
  }

  /**
   * Finalizes the command's revision.
   * @returns the key changes, or undefined if nothing changed
   */
  finish(): Change | undefined {
    if (this.events.length === 0) return undefined;
    const { keySpace, transaction, next: revision } = this;
    const { revision: present, compacted, removedBefore, alarms, separated } = keySpace.meta(transaction);
    invariant(present === this.before.revision, 'revision-grows-by-one', () => `${present} to ${revision}`);
    keySpace.setMeta(transaction, { revision, compacted, removedBefore, alarms, separated });
    return { revision, events: this.events };
  }

  private nextPlace(): VersionPlace {
    return { revision: this.next, sub: this.events.length };
  }

  private add(type: 'put' | 'delete', version: Version, previous: VersionPlace | undefined): void {
    this.keySpace.addVersion(this.transaction, version);
    const event = { type, entry: entryOf(version), previous };
    // Most revisions have one event. The first `push` would allocate room for 17.
    if (this.events.length === 0) this.events = [event];
    else this.events.push(event);
  }

  private reattach(key: Buffer, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== 0n) this.keySpace.detach(this.transaction, from, key);
    if (to === 0n) return;
    moveLease(this.other, this.keySpace, this.transaction, to);
    this.keySpace.attach(this.transaction, to, key);
  }
}
