import type { ReadVersion, Write } from '@synod/messages';
import { encodeRow, type QueueKeys, type Row } from '@synod/queues';
import type { Mutated, StoreClient } from '@synod/routing';
import type { Call } from '@synod/runtime';
import { encodePlace, INDEXED } from './places';

/**
 * Steps of the usual message with an id: it has no group, its data is inline, and no other message has the id. Its keys share a hash tag,
 * so each step is one conditional write, where a transaction needs three round trips. After a mismatch, the caller runs that transaction.
 */
export class SoleMessages {
  constructor(private readonly store: Pick<StoreClient, 'routing' | 'direct'>) {}

  get areSupported(): boolean {
    return this.store.routing.store.supports('dispatchers');
  }

  /** Returns false, and writes nothing, if the queue knows the id. */
  async add(keys: QueueKeys, row: Row, dueAtMs: number, idTtlMs: number, call: Call): Promise<boolean> {
    const key = keys.dueAt(dueAtMs, row.name);
    const id = { ...put(keys.id(row.id), INDEXED), ttlMs: idTtlMs };
    const place = put(
      keys.place(row.id),
      encodePlace({ name: row.name, key: key.slice(keys.prefix.length), older: 0 }),
    );
    const absent = [id, place].map((write) => ({ key: write.key, version: 0n }));
    const message = put(key, encodeRow({ ...row, indexed: true, sole: true }));
    return (await this.writeIf(absent, [message, id, place], call)) !== undefined;
  }

  /** Returns the version of the lease; undefined if the row has changed. */
  lease({ key, version }: ReadVersion, value: string, call: Call): Promise<bigint | undefined> {
    return this.writeIf([{ key, version }], [{ key, value: Buffer.from(value) }], call);
  }

  /** Deletes a message and its place. Returns false if either has changed. */
  async finish(lease: ReadVersion, place: ReadVersion, call: Call): Promise<boolean> {
    const deletion = ({ key }: ReadVersion): Write => ({ key, value: undefined });
    return (await this.writeIf([lease, place], [deletion(lease), deletion(place)], call)) !== undefined;
  }

  private async writeIf(
    checks: ReadVersion[],
    writes: [Write, ...Write[]],
    call: Call,
  ): Promise<Mutated['ts'] | undefined> {
    const { outcome, ts } = await this.store.direct.mutate(
      { kind: 'conditional', key: writes[0].key, checks, writes },
      call,
    );
    return outcome === 'written' ? ts : undefined;
  }
}

function put(key: string, value: string): Write {
  return { key: Buffer.from(key), value: Buffer.from(value) };
}
