import type { Entry } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { storageV1 } from '../gen/types';

/** Consecutive rows of a replica, as they are stored. The keys omit the shard's prefix. */
export interface StoredRows {
  readonly rows: readonly Entry[];
  /** First key after the rows; undefined at the end. */
  readonly next: Buffer | undefined;
}

/** Operator's choice of the right copy. */
export interface Ruling {
  readonly nodeId: string;
  /** Key to settle; undefined for all disputed rows of the shard. */
  readonly key: Buffer | undefined;
}

/** Node with a variant of a disputed row. */
export interface RowHolder {
  readonly nodeId: string;
  /** False if the node's replica was copied from another replica, so that it is no second opinion. */
  readonly witness: boolean;
}

/** Contents of a disputed row on some nodes, at the time when the shard found the difference. */
export interface RowVariant {
  readonly holders: readonly RowHolder[];
  readonly state: 'present' | 'absent' | 'deleted' | 'unreadable';
  /** Value of the user, if the row holds one. Otherwise the stored bytes. */
  readonly value: Buffer;
  /** Timestamp of the write; 0 if the row has none. */
  readonly version: Timestamp;
}

/** Row in which the replicas of a shard differ. */
export interface DisputedRow {
  readonly kind:
    // Rows of a user's key.
    | ('value' | 'old-value' | 'large-value' | 'intent' | 'deadline')
    // Rows of the shard's own records.
    | ('session' | 'transaction' | 'locks' | 'timestamps' | 'unknown');
  /** Key of the user; the stored key if the row belongs to no user's key. */
  readonly key: Buffer;
  readonly variants: readonly RowVariant[];
}

export interface DisputePage {
  /** In the phase `comparing`, more rows may follow. In the phase `open`, an operator must name the right copy. */
  readonly phase: 'none' | 'comparing' | 'open' | 'settling';
  /** Whether the shard has stopped altogether. Otherwise it rejects only the requests that need a disputed row. */
  readonly wholeShard: boolean;
  readonly rows: readonly DisputedRow[];
  /** Start of the next page; undefined after the last page. */
  readonly resume: Buffer | undefined;
}

export function listingToWire({ rows, next }: StoredRows): storageV1.StoredRows {
  return { rows: [...rows], ...(next && { next }) };
}

export function listingFromWire({ rows, next }: storageV1.StoredRows__Output): StoredRows {
  return { rows, next: next.length === 0 ? undefined : next };
}

export function disputeToWire({ phase, wholeShard, rows, resume }: DisputePage): storageV1.DisputePage {
  return {
    phase,
    wholeShard,
    rows: rows.map(({ kind, key, variants }) => ({
      kind,
      key,
      variants: variants.map((variant) => ({
        ...variant,
        holders: [...variant.holders],
        version: variant.version.toString(),
      })),
    })),
    ...(resume && { resume }),
  };
}

export function disputeFromWire({ phase, wholeShard, rows, resume }: storageV1.DisputePage__Output): DisputePage {
  return {
    phase: phase as DisputePage['phase'],
    wholeShard,
    rows: rows.map(({ kind, key, variants }) => ({
      kind: kind as DisputedRow['kind'],
      key,
      variants: variants.map(({ holders, state, value, version }) => ({
        holders,
        state: state as RowVariant['state'],
        value,
        version: BigInt(version),
      })),
    })),
    resume: resume.length === 0 ? undefined : resume,
  };
}
