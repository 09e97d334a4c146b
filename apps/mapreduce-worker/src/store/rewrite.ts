// A job that writes where it reads computes its results from a snapshot, while the application goes on writing.
// Invariant `rewrite-keeps-newer-writes`: a result replaces a key of the input only if the key is unchanged since the snapshot.
import type { JobSettings } from '@synod/engine';
import type { Entry } from '@synod/runtime';
import { readInParts, type StoreClient, type Transaction } from '@synod/store-client';

/** Time limit of one read. It is long enough for the election of a shard's leader. */
export const READ_LIMIT = { timeoutUs: 30_000_000 } as const;

export class Rewrite {
  private readonly snapshotTs: bigint;
  private readonly prefixes: readonly Buffer[];

  constructor(
    private readonly reader: StoreClient['reader'],
    { snapshotTs, prefixes }: NonNullable<JobSettings['rewrite']>,
  ) {
    this.snapshotTs = BigInt(snapshotTs);
    this.prefixes = prefixes.map((prefix) => Buffer.from(prefix, 'base64'));
  }

  /** Puts the results into a transaction, and returns the keys that it has left alone. */
  async put(transaction: Transaction, results: readonly Entry[]): Promise<Buffer[]> {
    const guarded = new Map<string, Entry>();
    for (const result of results) {
      const { key, value } = result;
      if (this.prefixes.some((prefix) => prefix.equals(key.subarray(0, prefix.length))))
        guarded.set(key.toString('latin1'), result);
      else transaction.put(key, value);
    }
    const changed = await this.changedAmong(
      Array.from(guarded.values(), ({ key }) => key),
      transaction.readTs,
    );
    for (const key of changed) guarded.delete(key.toString('latin1'));
    const kept = [...guarded.values()];
    // These reads make the commit fail if a key changes from now on.
    const rows = await readInParts(
      kept.map(({ key }) => key),
      (keys) => Promise.all(keys.map((key) => transaction.getRow(key))),
    );
    kept.forEach(({ key, value }, at) => transaction.put(key, value, { deadline: rows[at]?.deadline }));
    return changed;
  }

  /**
   * Returns the keys that have changed since the snapshot. Reads outside the transaction, so that a key that changes all the time cannot
   * keep the batch from committing.
   */
  async changedAmong(keys: readonly Buffer[], nowTs: bigint): Promise<Buffer[]> {
    const now = await this.statesOf(keys, nowTs);
    const isNewer = (at: number): boolean => now[at]!.version > this.snapshotTs;
    // A key that has expired has no newer version.
    const absent = keys.filter((_, at) => !isNewer(at) && !now[at]!.exists);
    const before = await this.statesOf(absent, this.snapshotTs);
    return [...keys.filter((_, at) => isNewer(at)), ...absent.filter((_, at) => before[at]!.exists)];
  }

  private statesOf(keys: readonly Buffer[], ts: bigint): Promise<{ exists: boolean; version: bigint }[]> {
    return readInParts(keys, async (some) =>
      (await this.reader.read(some, ts, READ_LIMIT)).map(({ value, version }) => ({
        exists: value !== undefined,
        version,
      })),
    );
  }
}
