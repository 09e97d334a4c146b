import { compareDigests } from '@synod/membership';
import type { RowHolder, RowVariant, StoredRows } from '@synod/messages';
import { ByteReader, ByteWriter, FORMATS, type PointReader, SynodError } from '@synod/runtime';
import { decodeLimits } from '../rows/gc-limits';
import { keyBytes, keyText } from '../rows/key-text';
import {
  decodeDecision,
  decodeIntent,
  decodePrepared,
  decodeSession,
  decodeStoredDecision,
  decodeWatermarks,
  laterRelease,
  readValue,
  type Value,
  writeValue,
} from '../rows/row-codec';
import { ROWS } from '../rows/shard-rows';
import { IN_SHARD } from './subject';

const EMPTY = Buffer.alloc(0);
/** Decoders of the rows that hold no value of a user, by kind of row. */
const DECODERS: Readonly<Record<number, (row: Buffer) => unknown>> = {
  [ROWS.prepared]: decodePrepared,
  [ROWS.ended]: decodeDecision,
  [ROWS.decisions]: decodeStoredDecision,
  [ROWS.sessions]: decodeSession,
  [ROWS.watermarks]: decodeWatermarks,
  [ROWS.limits]: decodeLimits,
  [ROWS.deadlinesByKey]: (row) => row.readBigInt64BE(),
};

/** Stored value of a row, and the nodes that had it. An undefined value means that the nodes lacked the row. */
export interface Variant {
  readonly value: Value;
  readonly holders: readonly RowHolder[];
}

/**
 * All variants of one disputed row. The evidence is itself a row of the shard, so the right variant survives even if a snapshot or a repair
 * replaces its replica (invariant `right-copy-survives`).
 */
export interface Evidence {
  /** Key of the disputed row, without the shard's prefix. */
  readonly row: Buffer;
  /** Number of voters when the row was compared, including those that did not answer. */
  readonly voterCount: number;
  readonly variants: readonly Variant[];
}

/** Rows that one replica has listed. All listings of a comparison have the same start and the same log position. */
export type Listing = RowHolder & StoredRows;

/** Returns the key of the row that stores the evidence for a disputed row. */
export function evidenceKey(row: Buffer): Buffer {
  return Buffer.concat([Buffer.of(ROWS.evidence), row]);
}

export function encodeEvidence({ voterCount, variants }: Evidence): Buffer {
  const to = new ByteWriter().byte(FORMATS.disputeRows).varint(voterCount).varint(variants.length);
  for (const { value, holders } of variants) {
    writeValue(to, value);
    to.varint(holders.length);
    for (const { nodeId, witness } of holders) to.blob(Buffer.from(nodeId)).byte(Number(witness));
  }
  return to.finish();
}

export function decodeEvidence(row: Buffer, bytes: Buffer): Evidence {
  const from = new ByteReader(bytes, 'evidence of a dispute');
  const format = from.byte();
  if (format !== FORMATS.disputeRows) throw laterRelease('evidence', format);
  const voterCount = from.varint();
  const variants = Array.from({ length: from.varint() }, () => ({
    value: readValue(from),
    holders: Array.from({ length: from.varint() }, () => ({
      nodeId: from.blob().toString(),
      witness: from.byte() === 1,
    })),
  }));
  from.end();
  return { row, voterCount, variants };
}

/** Returns the recorded evidence for a row, if any. */
export function readEvidence(rows: PointReader, row: Buffer): Evidence | undefined {
  const bytes = rows.get(evidenceKey(row));
  return bytes && decodeEvidence(row, bytes);
}

/** Returns the rows in which listings differ, and the first key that some listing does not cover. */
export function differences(
  listings: readonly Listing[],
  voterCount: number,
): { readonly found: Evidence[]; readonly next: Buffer | undefined } {
  const [next] = listings.flatMap((listing) => listing.next ?? []).sort((a, b) => a.compare(b));
  const maps = listings.map(({ rows }) => new Map(rows.map(({ key, value }) => [keyText(key), value])));
  const keys = [...new Set(maps.flatMap((map) => [...map.keys()]))].sort();
  const found = keys
    .filter((key) => next === undefined || key < keyText(next))
    .map((key) => {
      const seen = listings.map(({ nodeId, witness }, at) => ({
        value: maps[at]?.get(key),
        holders: [{ nodeId, witness }],
      }));
      return { row: keyBytes(key), voterCount, variants: grouped(seen) };
    });
  return { found: found.filter(({ variants }) => variants.length > 1), next };
}

/**
 * Adds the nodes that recorded evidence does not mention yet. The recorded variant of a node stays, because a snapshot may have replaced
 * the node's row since. Returns undefined if there is nothing to add.
 */
export function merged(recorded: Evidence, seen: Evidence): Evidence | undefined {
  const added = seen.variants
    .map(({ value, holders }) => ({ value, holders: holders.filter(({ nodeId }) => !variantOf(recorded, nodeId)) }))
    .filter(({ holders }) => holders.length > 0);
  return added.length === 0 ? undefined : { ...recorded, variants: grouped([...recorded.variants, ...added]) };
}

export function variantOf({ variants }: Evidence, nodeId: string): Variant | undefined {
  return variants.find(({ holders }) => holders.some((holder) => holder.nodeId === nodeId));
}

/** Returns the variant on which a majority of the witnesses agrees, if any. */
export function majorityOf({ variants, voterCount }: Evidence): Variant | undefined {
  const votes = variants.flatMap((variant, index) =>
    variant.holders.map(({ witness }) => ({ variant, hash: BigInt(index), isCopy: !witness })),
  );
  const verdict = compareDigests(votes, Math.max(voterCount, votes.length));
  return verdict.kind === 'outvoted' ? votes.find((vote) => !verdict.odd.includes(vote))?.variant : undefined;
}

/**
 * Decodes a variant for an operator. A variant is `unreadable` if a replica could not work with it.
 * @param rows rows of this replica, which supply a large value that is not disputed itself
 */
export function describe(rows: PointReader, row: Buffer, { value: stored, holders }: Variant): RowVariant {
  const plain = { holders, value: stored ?? EMPTY, version: 0n };
  if (stored === undefined) return { ...plain, state: 'absent' };
  const ofUser = ({ value, version = 0n }: { value: Value; version?: bigint }): RowVariant =>
    value === undefined
      ? { holders, state: 'deleted', value: EMPTY, version }
      : { holders, state: 'present', value, version };
  try {
    const place = row[0] === ROWS.versions ? IN_SHARD.versions.placeOf(row) : undefined;
    if (place !== undefined) return ofUser(IN_SHARD.versions.versionIn(asSeenBy(rows, holders), place, stored));
    if (row[0] === ROWS.intents) return ofUser(decodeIntent(stored));
    DECODERS[row[0] ?? 0]?.(stored);
    return { ...plain, state: 'present' };
  } catch (error) {
    if (error instanceof SynodError || (error as Error).name === 'RangeError') return { ...plain, state: 'unreadable' };
    throw error;
  }
}

/** Returns the rows as the first of `holders` had them. */
function asSeenBy(rows: PointReader, [holder]: readonly RowHolder[]): PointReader {
  return {
    get: (lent) => {
      const key = Buffer.from(lent);
      const evidence = readEvidence(rows, key);
      const variant = evidence && holder && variantOf(evidence, holder.nodeId);
      return variant === undefined ? rows.get(key) : variant.value;
    },
  };
}

function grouped(variants: readonly Variant[]): Variant[] {
  const groups: { value: Value; holders: RowHolder[] }[] = [];
  for (const { value, holders } of variants) {
    const group = groups.find((each) => (value === undefined ? each.value === undefined : each.value?.equals(value)));
    if (group === undefined) groups.push({ value, holders: [...holders] });
    else group.holders.push(...holders);
  }
  return groups;
}
