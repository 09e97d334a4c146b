import {
  type ConditionalWrite,
  type Expiry,
  type Row,
  TIMESTAMP_MAX,
  mutationBytes,
  type Write,
} from '@synod/messages';
import { mutationOf, type OpenCollection, type Place, type Replacement } from '@synod/records';
import { following, type Mutated, shardOfMutation, type VersionedValue } from '@synod/routing';
import type { Call } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';

/** Write in a chain. */
export interface Link {
  readonly write: ConditionalWrite;
  readonly result: Promise<Mutated>;
}

/** Stand-in for the version or the deadline of a planned row. It equals no timestamp. */
const PLANNED = TIMESTAMP_MAX + 1n;
/** Size at which a chain is full. It must fit into one batch. */
const BYTES_MAX = 256 << 10;

/** Writes of one record that build on each other, and travel in one batch. Each gets a version of its own. */
export class Chain {
  /** Record as the writes so far will leave it. */
  row: Row | undefined;
  last: Link | undefined;
  /** Whether a transaction had its turn at the record when it was read. */
  readonly isClaimed: boolean;
  isSent = false;
  private isFull = false;
  private bytes = 0;
  private expiry: Expiry = {};
  private start!: () => void;
  private readonly started = new Promise<void>((resolve) => (this.start = resolve));

  constructor(
    private readonly store: StoreClient,
    key: Buffer,
    { value, version, deadline, claimed }: VersionedValue,
  ) {
    this.row = value && { key, value, version, deadline };
    this.isClaimed = claimed === true;
  }

  /** Whether a further edit can build on `row`. */
  get isOpen(): boolean {
    const { store, map } = this.store.routing;
    if (this.isSent || this.isFull) return false;
    return this.last === undefined || (store.supports('chains') && shardOfMutation(map, this.last.write) !== undefined);
  }

  /** Adds the write that replaces `row`. Returns undefined if it needs a transaction, or if the chain has left without it. */
  add(
    collection: OpenCollection,
    place: Place,
    { draft, expiry: asked = {} }: Replacement,
    call: Call,
  ): Link | undefined {
    const { row, last } = this;
    if (this.isSent && last !== undefined) return undefined;
    const expiry = asked.deadline === PLANNED ? this.expiry : asked;
    const planned = mutationOf(collection, place, row && last ? { ...row, version: 0n } : row, { draft, expiry });
    if (planned === undefined) {
      this.isFull = true;
      return undefined;
    }
    const { key, value } = planned.writes[0] as Write;
    const write = last
      ? following(last.write, { ...planned, checks: planned.checks.filter((check) => !check.key.equals(key)) })
      : planned;
    this.bytes += mutationBytes(write);
    // A new deadline may have passed already, and the record is then missing for the next edit.
    this.isFull = this.bytes >= BYTES_MAX || (expiry.deadline !== undefined && expiry.deadline !== row?.deadline);
    this.expiry = expiry;
    this.row = value && {
      key,
      value,
      version: PLANNED,
      deadline: expiry.ttlMs === undefined ? expiry.deadline : PLANNED,
    };
    // The reactions to one promise run in a row, each in the asynchronous context of its own caller.
    return (this.last = { write, result: this.started.then(() => this.store.direct.mutate(write, call)) });
  }

  send(): void {
    this.isSent = true;
    this.start();
  }
}
