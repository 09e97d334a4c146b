// Quotas of namespaces. The records lie outside `storePrefix`, because every user may read that, and every client keeps a copy.
//
//   quotas/limits/<namespace>                   QuotaLimit   written by operators
//   quotas/parts/<namespace>/<shard, 5 digits>  QuotaPart    written by the shard's leader
import * as z from 'zod';
import { Namespace } from '@synod/messages';
import { FORMATS, SynodError } from '@synod/runtime';
import { codec, decodeIfValid, type MetadataCodec, prefixRange, reserved } from '../metadata';
import type { Coordination, CoordinationEntry, Operation } from '../port';
import { settingsCodec, settingsKey } from '../store-records';

export interface QuotaLimit {
  readonly format: number;
  readonly bytes: number;
}

/** Estimated size of a namespace in one shard. A shard without such a record has none of its data. */
export interface QuotaPart extends QuotaLimit {
  /** Shard from which this one has split. */
  readonly parent?: number | undefined;
  /** Newest shard that had split from this one before the estimate. */
  readonly lastChild?: number | undefined;
}

export const QUOTA_BYTES = { min: 1_000, max: 2 ** 50 } as const;
/** Maximum number of quotas. Each storage node keeps all their records in memory. */
export const QUOTAS_MAX = 1_000;
/** Maximum number of attempts for a change that conflicts with concurrent commands. */
const ATTEMPTS_MAX = 8;

const KEY = /^\0synod\/quotas\/(?:limits|parts)\/([^/]+)(?:\/(\d{5}))?$/;
const count = z.int().min(0);
const sized = { format: z.literal(FORMATS.quotaRecords), bytes: count };

export const quotaLimitCodec: MetadataCodec<QuotaLimit> = codec(z.object(sized));
export const quotaPartCodec: MetadataCodec<QuotaPart> = codec(
  z.object({ ...sized, parent: count.optional(), lastChild: count.optional() }),
);

export function quotasPrefix(): Buffer {
  return reserved('quotas/');
}

export function quotaLimitKey(namespace: string): Buffer {
  return reserved(`quotas/limits/${namespace}`);
}

/** Returns the prefix of the parts of one namespace, or of all. */
export function quotaPartsPrefix(namespace?: string): Buffer {
  return reserved(namespace === undefined ? 'quotas/parts/' : `quotas/parts/${namespace}/`);
}

export function quotaPartKey(namespace: string, shard: number): Buffer {
  return Buffer.concat([quotaPartsPrefix(namespace), Buffer.from(String(shard).padStart(5, '0'))]);
}

/** Takes the key of a record apart. The key of a limit has no shard. */
export function parseQuotaKey(key: Buffer): { readonly namespace: string; readonly shard?: number } | undefined {
  const [, namespace, shard] = KEY.exec(key.toString('latin1')) ?? [];
  if (namespace === undefined) return undefined;
  return shard === undefined ? { namespace } : { namespace, shard: Number(shard) };
}

/** Adds up the parts of a namespace. A child counts only once its parent has been measured without it, so no data counts twice. */
export function usedBytesOf(parts: ReadonlyMap<number, QuotaPart>): number {
  let sum = 0;
  for (const [shard, { bytes, parent = -1 }] of parts) {
    const ofParent = parts.get(parent);
    if (ofParent === undefined || (ofParent.lastChild ?? -1) >= shard) sum += bytes;
  }
  return sum;
}

/**
 * Sets the quota of a namespace.
 * @param bytes undefined removes the quota, if there is one
 * @throws {SynodError} `invalid-argument`; `failed-precondition` if the store has not started, or if there are too many quotas
 */
export async function setQuota(coordination: Coordination, name: string, bytes: number | undefined): Promise<void> {
  Namespace.of(name);
  if (bytes !== undefined && !(Number.isInteger(bytes) && bytes >= QUOTA_BYTES.min && bytes <= QUOTA_BYTES.max))
    throw new SynodError('invalid-argument', 'a quota must be from 1 kB to 1,024 TiB');
  const key = quotaLimitKey(name);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { stored, limits } = await readLimits(coordination);
    if (stored === undefined)
      refuse('quotas need a store that has started; start the storage nodes, and see `synod status`');
    const settings = settingsCodec.decode(stored);
    const otherCount = limits.filter((entry) => !entry.key.equals(key)).length;
    if (bytes !== undefined && otherCount >= QUOTAS_MAX) refuse(`a cluster can have ${QUOTAS_MAX} quotas; remove one`);
    const change: Operation[] =
      bytes === undefined
        ? [
            { kind: 'delete', key },
            { kind: 'delete', ...prefixRange(quotaPartsPrefix(name)) },
          ]
        : [{ kind: 'put', key, value: quotaLimitCodec.encode({ format: FORMATS.quotaRecords, bytes }) }];
    const hasQuotas = bytes !== undefined || otherCount > 0 || undefined;
    // Like all commands of operators, this one is serialized by the record of the settings.
    const { succeeded } = await coordination.transaction({
      compare: [{ key: settingsKey(), target: 'mod-revision', equals: stored.modRevision }],
      success: [
        ...change,
        { kind: 'put', key: settingsKey(), value: settingsCodec.encode({ ...settings, hasQuotas }) },
      ],
      failure: [],
    });
    if (succeeded) return;
  }
  throw new SynodError('conflict', 'other commands kept changing the store, so nothing was done; try again');
}

async function readLimits(
  coordination: Coordination,
): Promise<{ stored: CoordinationEntry | undefined; limits: CoordinationEntry[] }> {
  const { ranges } = await coordination.transaction({
    compare: [],
    success: [
      { kind: 'range', key: settingsKey() },
      { kind: 'range', ...prefixRange(quotaLimitKey('')) },
    ],
    failure: [],
  });
  const [[stored] = [], limits = []] = ranges;
  return { stored, limits: limits.filter((entry) => decodeIfValid(quotaLimitCodec, entry) !== undefined) };
}

function refuse(message: string): never {
  throw new SynodError('failed-precondition', message);
}
