import { type Entry, type StoreTransaction, SynodError } from '@synod/runtime';
import { STORE_PREFIX } from '../data-format';
import { AuthSpace } from '../state/auth/auth-space';
import { KEY_BYTES_MAX, KeySpace } from '../state/key-space';
import type { LeaseId, Revision } from '../state/requests';
import { RESERVED } from '../state/reserved';
import { spanIncludes } from '../state/span';
import type { DatabaseReader } from './bbolt/reader';
import {
  BUCKETS,
  decodeLease,
  decodePlace,
  decodeRole,
  decodeUser,
  decodeVersion,
  NAMES,
  type StoredVersion,
} from './etcd-records';
import type { RestoreStep } from '../snapshot-source';

/** Number of bytes to import per store transaction. Limits memory use. */
const STEP_BYTES = 1 << 20;

/** Writes the content of etcd's database to an empty store, in Synod's layout. */
export class EtcdImport {
  /** Number of skipped versions of the keys that Synod reserves. */
  leftOut = 0;
  private readonly keySpace = new KeySpace(STORE_PREFIX);
  private readonly authSpace = new AuthSpace(STORE_PREFIX);
  private revision: Revision = 1n;

  constructor(private readonly database: DatabaseReader) {}

  /** Yields the steps of the import. Each step runs in its own transaction. */
  *steps(): Generator<RestoreStep> {
    const { keySpace, authSpace } = this;
    yield (transaction) => this.addAuthState(transaction);
    yield* this.stepsOf(BUCKETS.users, (transaction, record) => authSpace.putUser(transaction, decodeUser(record)));
    yield* this.stepsOf(BUCKETS.roles, (transaction, record) => authSpace.putRole(transaction, decodeRole(record)));
    // The leases come before the keys, because only existing leases can have keys.
    yield* this.stepsOf(BUCKETS.leases, (transaction, record) => keySpace.setLease(transaction, decodeLease(record)));
    yield* this.stepsOf(BUCKETS.keys, (transaction, record) => this.addVersion(transaction, decodeVersion(record)));
    yield (transaction) => this.addCounters(transaction);
  }

  private *stepsOf(
    bucket: string,
    add: (transaction: StoreTransaction, record: Entry) => void,
  ): Generator<RestoreStep> {
    let batch: Entry[] = [];
    let bytes = 0;
    const step = (records: readonly Entry[]): RestoreStep => {
      return (transaction) => {
        for (const record of records) add(transaction, record);
        return records.length;
      };
    };
    for (const page of this.database.records(bucket)) {
      for (const record of page) {
        batch.push(record);
        bytes += record.key.length + record.value.length;
      }
      if (bytes < STEP_BYTES) continue;
      yield step(batch);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) yield step(batch);
  }

  private addAuthState(transaction: StoreTransaction): number {
    const values = valuesOf(this.database, BUCKETS.auth);
    const enabled = values.get(NAMES.authEnabled)?.[0] === 1;
    const revision = values.get(NAMES.authRevision)?.readBigInt64BE(0) ?? 1n;
    this.authSpace.setMeta(transaction, { enabled, revision });
    return values.size;
  }

  private addVersion(transaction: StoreTransaction, stored: StoredVersion): void {
    const { place, key, lease } = stored;
    this.revision = place.revision;
    // etcd's own restore raises the revision with a record of the empty key, as `revisionMark` does.
    if (key.length === 0) return;
    if (spanIncludes(RESERVED, key)) {
      this.leftOut++;
      return;
    }
    if (key.length > KEY_BYTES_MAX) {
      throw new SynodError(
        'invalid-argument',
        `the key ${JSON.stringify(key.toString('utf8', 0, 40))}… at revision ${place.revision} has ${key.length} bytes, and Synod stores at ` +
          `most ${KEY_BYTES_MAX}; delete the key in etcd, compact its history, and save again`,
      );
    }
    const replaced = this.keySpace.latest(transaction, key);
    this.keySpace.addVersion(transaction, { ...stored, previous: replaced?.place });
    this.moveLease(transaction, key, replaced?.lease ?? 0n, lease);
  }

  private moveLease(transaction: StoreTransaction, key: Buffer, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== 0n) this.keySpace.detach(transaction, from, key);
    if (to !== 0n && this.keySpace.lease(transaction, to) !== undefined) this.keySpace.attach(transaction, to, key);
  }

  private addCounters(transaction: StoreTransaction): number {
    const { started, finished } = compactionOf(this.database);
    this.keySpace.setMeta(transaction, {
      ...this.keySpace.meta(transaction),
      // A compaction can remove the last record.
      revision: this.revision > started ? this.revision : started,
      compacted: started,
      removedBefore: { revision: finished > 0n ? finished : 0n, sub: 0 },
    });
    this.keySpace.writeMeta(transaction);
    return 0;
  }
}

/** Returns the revisions of the last started compaction and the last finished compaction. Each is −1 if there was none. */
export function compactionOf(database: DatabaseReader): { readonly started: Revision; readonly finished: Revision } {
  const values = valuesOf(database, BUCKETS.meta);
  const revisionOf = (name: string): Revision => {
    const value = values.get(name);
    return value === undefined ? -1n : decodePlace(value).revision;
  };
  const finished = revisionOf(NAMES.compactionFinished);
  const started = revisionOf(NAMES.compactionStarted);
  return { started: started > finished ? started : finished, finished };
}

export function valuesOf(database: DatabaseReader, bucket: string): Map<string, Buffer> {
  const records = [...database.records(bucket)].flat();
  return new Map(records.map(({ key, value }) => [key.toString(), value]));
}
