import {
  type ConditionalWrite,
  type Expiry,
  type Row,
  TIMESTAMP_MAX,
  mutationBytes,
  type Write,
} from '@synod/messages';
import { mutationOf, type OpenCollection, type Place, type Replacement } from '@synod/records';
import { following, type VersionedValue } from '@synod/routing';
import type { Writes } from '@synod/store-client';

/** Write in a chain. */
export interface Link {
  readonly write: ConditionalWrite;
  /** Whether the record was stored as this write has planned it. */
  readonly isStored: Promise<boolean>;
  /** Resolves `isStored`. Only the first call counts. */
  readonly settle: (isStored: boolean) => void;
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
  private readonly isClaimed: boolean;
  private isSent = false;
  private isFull = false;
  private bytes = 0;
  private expiry: Expiry = {};
  private start!: () => void;
  /** Moment at which all writers send their writes. They resume in the order of their links, each in its own asynchronous context. */
  readonly started = new Promise<void>((resolve) => (this.start = resolve));

  constructor(
    private readonly writes: Pick<Writes, 'takesSuccessor'>,
    key: Buffer,
    { value, version, deadline, claimed }: VersionedValue,
  ) {
    this.row = value && { key, value, version, deadline };
    this.isClaimed = claimed === true;
  }

  /** Whether a further edit can build on `row`. */
  get isOpen(): boolean {
    if (this.isSent || this.isFull) return false;
    return this.last === undefined || this.writes.takesSuccessor(this.last.write);
  }

  /** Adds the write that replaces `row`. Returns undefined if it needs a transaction, or if the chain has left without it. */
  add(collection: OpenCollection, place: Place, { draft, expiry: asked = {} }: Replacement): Link | undefined {
    const { row, last } = this;
    if (this.isSent && last !== undefined) return undefined;
    const expiry = asked.deadline === PLANNED ? this.expiry : asked;
    const before = row && last ? { ...row, version: 0n } : row;
    // The holder of a claim is about to change the record. A plan would fail, and its locks would delay that holder.
    const planned = this.isClaimed ? undefined : mutationOf(collection, place, before, { draft, expiry });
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
    let settle!: Link['settle'];
    const isStored = new Promise<boolean>((resolve) => (settle = resolve));
    return (this.last = { write, isStored, settle });
  }

  send(): void {
    this.isSent = true;
    this.start();
  }
}
