import type { StoreReader, StoreTransaction } from '@synod/runtime';
import { CLUSTER, KeySpace, type Lease } from './key-space';
import type { LeaseId, OperationRequest } from './requests';
import { isReserved, usesReservedOnly } from './reserved';
import type { Span } from './span';

/**
 * The two key spaces of the coordination store: one for client keys, and one for Synod's internal keys, which have a reserved prefix. Each
 * key space has its own revisions, history and leases, so internal writes are invisible to clients.
 *
 * Invariant `metadata-stays-apart`: a request uses the internal key space only if all its keys have the reserved prefix.
 *
 * Old rows: a cluster that began with peer protocol 1 has a single key space until the `separate` command is applied.
 */
export class KeySpaces {
  readonly clients: KeySpace;
  readonly cluster: KeySpace;

  constructor(groupPrefix: Buffer) {
    this.clients = new KeySpace(groupPrefix);
    this.cluster = new KeySpace(Buffer.concat([groupPrefix, CLUSTER]));
  }

  /** Sets the key prefix of the records. The prefix changes when a snapshot replaces the state. */
  moveTo(groupPrefix: Buffer): void {
    this.clients.moveTo(groupPrefix);
    this.cluster.moveTo(Buffer.concat([groupPrefix, CLUSTER]));
  }

  /** Reports whether Synod's internal keys are stored in a separate key space. */
  areSeparate(reader: StoreReader): boolean {
    return this.clients.meta(reader).separated;
  }

  /** Returns the key space that a request uses. */
  usedBy(reader: StoreReader, request: OperationRequest): KeySpace {
    return usesReservedOnly(request) && this.areSeparate(reader) ? this.cluster : this.clients;
  }

  /** Returns the key space (client or internal) to which a range belongs. */
  covering(reader: StoreReader, span: Span): KeySpace {
    return isReserved(span) && this.areSeparate(reader) ? this.cluster : this.clients;
  }

  /** Returns the key spaces that contain a lease: client, internal, or both. One lease can have keys attached in both spaces. */
  withLease(reader: StoreReader, id: LeaseId): KeySpace[] {
    return [this.clients, this.cluster].filter((each) => each.lease(reader, id) !== undefined);
  }

  /** Yields the leases of clients and services. */
  *leases(reader: StoreReader): Generator<Lease> {
    yield* this.clients.leases(reader);
    yield* this.cluster.leases(reader);
  }

  /** Returns all keys that are attached to a lease. */
  attachedKeys(reader: StoreReader, id: LeaseId): Buffer[] {
    return [this.clients, this.cluster].flatMap((each) => each.attachedKeys(reader, id));
  }

  /** Returns the key space that holds Synod's internal keys. */
  internal(reader: StoreReader): KeySpace {
    return this.areSeparate(reader) ? this.cluster : this.clients;
  }

  /** Returns the keys, without the group's prefix, of the records that a read of an internal key uses. */
  rowsOf(reader: StoreReader, key: Buffer): Buffer[] {
    const rows = this.internal(reader).rowsOf(reader, key);
    return this.areSeparate(reader) ? rows.map((row) => Buffer.concat([CLUSTER, row])) : rows;
  }

  /** Writes the cached counters of both key spaces to the store. */
  writeMeta(transaction: StoreTransaction): void {
    this.clients.writeMeta(transaction);
    this.cluster.writeMeta(transaction);
  }
}
