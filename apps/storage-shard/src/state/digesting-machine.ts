import type { Position, StateMachine } from '@synod/groups';
import type { StoredRows } from '@synod/messages';
import { type PointReader, type PointStore, type PointTransaction, withMaintenanceSnapshot } from '@synod/runtime';
import { DIGEST_KIND } from './commands';
import { keyText } from './rows/key-text';
import type { ShardResult } from './shard-state-machine';
import { digestRows, type EarlierValues, listRows, type RowsDigest } from './row-digest';

/** Returns the command that makes every replica hash its rows from `start` on. `start` omits the shard's prefix. */
export function digestCommand(start: Buffer): Buffer {
  return Buffer.concat([Buffer.of(DIGEST_KIND), start]);
}

/**
 * Wrapper that adds the `digest` command to a shard's state machine. A digest hashes the rows as of the command's log position (invariant
 * `digest-is-of-its-position`).
 *
 * Several commands share one store transaction, and hashing can start only after the transaction ends. If a command after the `digest`
 * command overwrites a row, this class saves the old value for the hash.
 *
 * A log entry that repeats the command gets one digest of as many consecutive parts.
 */
export class DigestingMachine implements StateMachine<ShardResult> {
  private prefix!: Buffer;
  private store!: PointStore;
  /** Pending `digest` command. Its hashing starts when the current store transaction ends. */
  private pending: { instance: number; start: Buffer; parts: number; earlier: EarlierValues } | undefined;
  private latest: { instance: number; digest: Promise<RowsDigest> } | undefined;

  constructor(private readonly inner: StateMachine<ShardResult>) {}

  /** Returns the digest computed at a log instance. Only the latest digest is kept, so any other instance gives undefined. */
  digestAt(instance: number): Promise<RowsDigest> | undefined {
    return this.latest?.instance === instance ? this.latest.digest : undefined;
  }

  /**
   * Returns the key at which the next digest should start: the key where the latest digest ended, or else the start of the shard. Followers
   * track this key too, so a new leader can resume the replica comparison.
   */
  async nextStart(): Promise<Buffer> {
    const digest = await this.latest?.digest.catch(() => undefined);
    return digest?.next ?? Buffer.alloc(0);
  }

  /** Returns the current value of a stored row. The key omits the shard's prefix. */
  get(key: Uint8Array): Buffer | undefined {
    return this.store.get(Buffer.concat([this.prefix, key]));
  }

  /** Returns as many of the current rows from `start` on as one digest covers. All keys omit the shard's prefix. */
  list(start: Buffer, end?: Buffer): Promise<StoredRows> {
    return withMaintenanceSnapshot(this.store, undefined, (snapshot) => listRows(snapshot, this.prefix, start, end));
  }

  async preload(prefix: Buffer, store: PointStore): Promise<void> {
    await this.inner.preload?.(prefix, store);
  }

  load(prefix: Buffer, store: PointStore): void {
    this.prefix = prefix;
    this.store = store;
    this.inner.load(prefix, store);
  }

  apply(transaction: PointTransaction, command: Uint8Array, position: Position): ShardResult {
    if (command[0] !== DIGEST_KIND) return this.inner.apply(this.remembering(transaction), command, position);
    // The digest must include the writes that earlier commands have put off.
    this.inner.finish?.(transaction);
    const parts = this.pending?.instance === position.instance ? this.pending.parts + 1 : 1;
    this.pending = { parts, instance: position.instance, start: Buffer.from(command.subarray(1)), earlier: new Map() };
    return { kind: 'digesting' };
  }

  keysRead(command: Uint8Array): readonly Uint8Array[] {
    return command[0] === DIGEST_KIND ? [] : (this.inner.keysRead?.(command) ?? []);
  }

  finish(transaction: PointTransaction): void {
    this.inner.finish?.(this.remembering(transaction));
  }

  committed(reader: PointReader): void {
    if (this.pending !== undefined) {
      const { instance, start, parts, earlier } = this.pending;
      const digest = withMaintenanceSnapshot(this.store, undefined, (snapshot) =>
        digestParts(start, parts, (from) => digestRows(snapshot, earlier, this.prefix, from)),
      );
      // Nobody asks for the digests of a replayed log. The store reports corruption by itself.
      digest.catch(() => undefined);
      this.latest = { instance, digest };
      this.pending = undefined;
    }
    this.inner.committed?.(reader);
  }

  private remembering(transaction: PointTransaction): PointTransaction {
    if (this.pending === undefined) return transaction;
    const { earlier } = this.pending;
    const remember = (key: Uint8Array): Uint8Array => {
      const text = keyText(Buffer.from(key));
      if (!earlier.has(text)) earlier.set(text, transaction.get(key));
      return key;
    };
    return {
      get: (key) => transaction.get(key),
      put: (key, value) => transaction.put(remember(key), value),
      remove: (key) => transaction.remove(remember(key)),
    };
  }
}

/** Combines the digests of up to `count` consecutive parts. The digest of a single part stays as it is. */
async function digestParts(
  start: Buffer,
  count: number,
  digest: (from: Buffer) => Promise<RowsDigest>,
): Promise<RowsDigest> {
  let { hash, next } = await digest(start);
  for (let done = 1; done < count && next !== undefined; done++) {
    const part = await digest(next);
    hash = BigInt.asUintN(64, hash * 0x9e3779b97f4a7c15n + part.hash);
    next = part.next;
  }
  return { hash, next };
}
