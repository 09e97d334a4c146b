// Changes of the coordination service, as its leader sends them and as a followed backup stores them (format `backupCoordination`).
import type { CoordinationRecord } from './coordination-record';
import { decodeIfValid } from './metadata';
import type { CoordinationEntry } from './port';
import { parseQuotaKey, quotaLimitCodec } from './store/quota-records';
import { settingsCodec, settingsKey } from './store-records';

/** Counters of the coordination service. Each change that a backup saves alters one of them. */
export interface CoordinationPosition {
  /** Revision of the clients' keys. */
  readonly revision: string;
  /** Revision of the cluster's own keys, which include the settings and the quotas. */
  readonly clusterRevision: string;
  readonly authRevision: string;
  /** Whether users are checked. Turning that on does not raise `authRevision`. */
  readonly authEnabled: boolean;
}

/** Position of the coordination service at a timestamp of the store. */
export interface Cut {
  readonly ts: bigint;
  readonly position: CoordinationPosition;
}

export type LimitRecord = Extract<CoordinationRecord, { kind: 'settings' | 'quota' }>;

export type CoordinationChange =
  | Exclude<CoordinationRecord, { kind: 'key' | 'lease' }>
  | (Extract<CoordinationRecord, { kind: 'key' }> & {
      /** Time to live of the key's lease. */
      readonly ttlSeconds?: string | undefined;
      /** Present if the key did not exist before. A leap never says so. */
      readonly isNew?: true | undefined;
    })
  /** The name of a key is its base64. */
  | { readonly kind: 'removed'; readonly of: 'key' | 'user' | 'role' | 'quota'; readonly name: string }
  /** Revision of the clients' keys after the changes with this timestamp. */
  | { readonly kind: 'revision'; readonly revision: string }
  /**
   * The other changes with this timestamp happened at unknown times since `afterTs`, so no moment between the two is known. They list all
   * users, roles and quotas anew.
   */
  | { readonly kind: 'leap'; readonly afterTs: string };

export interface StampedChange {
  readonly ts: bigint;
  readonly change: CoordinationChange;
}

const SETTINGS_KEY = settingsKey();

/** Converts a change of one of the cluster's own keys. Returns undefined unless the key holds the settings or a quota. */
export function limitChangeOf(type: 'put' | 'delete', entry: CoordinationEntry): CoordinationChange | undefined {
  if (entry.key.equals(SETTINGS_KEY)) {
    const settings = decodeIfValid(settingsCodec, entry);
    return settings && { kind: 'settings', settings };
  }
  const quota = parseQuotaKey(entry.key);
  if (quota === undefined || quota.shard !== undefined) return undefined;
  const { namespace } = quota;
  const limit = type === 'put' ? decodeIfValid(quotaLimitCodec, entry) : undefined;
  return limit ? { kind: 'quota', namespace, bytes: limit.bytes } : { kind: 'removed', of: 'quota', name: namespace };
}
