import { Namespace } from '@synod/messages';
import { indexPlace, Layout, RECORDS } from '@synod/records';
import { rangeOf } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import { type Client, dropNamespace, recordType } from '@synod/sdk';
import { Broken } from '../broken';
import type { ClientHost } from '../workload/workload';

/** Collection or namespace that clients fill, read and drop, again and again under one name. */
export interface Target {
  readonly name: string;
  /** Prefix of its stored keys. */
  readonly prefix: Buffer;
  put(host: ClientHost, key: string, value: string, ttlMs: number | undefined): Promise<unknown>;
  read(host: ClientHost): Promise<Map<string, string>>;
  /** Opens a client for one attempt to drop. */
  connect(host: ClientHost): Client;
  drop(client: Client): Promise<unknown>;
}

const THINGS = {
  schema: recordType<{ id: string; value: string; group: number }>(),
  key: ['id'],
  indexes: { byGroup: ['group'] },
} as const;
const GROUPS = 3;

export class DroppedCollection implements Target {
  readonly name = 'things';
  readonly prefix = new Layout(this.name).prefix;
  private indexCount = 0;

  async put({ client, random }: ClientHost, id: string, value: string, ttlMs: number | undefined): Promise<unknown> {
    const things = await client.collection(this.name, THINGS);
    return things.put({ id, value, group: random.below(GROUPS) }, ttlMs === undefined ? {} : { ttlMs });
  }

  /** Reads by the key or by the index. A collection that is missing or half dropped has no records. */
  async read({ client, random }: ClientHost): Promise<Map<string, string>> {
    try {
      const things = await client.collection(this.name);
      const records = await things.find({}, random.below(2) === 0 ? { index: 'byGroup' } : {}).toArray();
      return new Map(records.map(({ id, value }) => [id as string, value as string]));
    } catch (error) {
      if (isNotFound(error)) return new Map();
      throw error;
    }
  }

  connect(host: ClientHost): Client {
    return host.connectTo?.(undefined) as Client;
  }

  drop(client: Client): Promise<void> {
    return dropIfExists(client, this.name);
  }

  /** Builds a new index and drops it. The build of a unique one fails, and cleans up by a drop too. */
  async buildAndDropIndex({ client, random }: ClientHost): Promise<void> {
    const name = `extra${this.indexCount++}`;
    const index = { fields: ['group'], unique: random.below(3) === 0 && (await this.hasDuplicates(client)) } as const;
    try {
      await client.collection(this.name, { ...THINGS, indexes: { ...THINGS.indexes, [name]: index } });
    } finally {
      await (await client.collection(this.name)).dropIndex(name);
    }
  }

  /** Checks that the records and the entries agree, and that no entry of a dropped index is left. */
  async checkEntries({ client }: ClientHost): Promise<void> {
    const things = await client.collection(this.name, THINGS);
    // This also finishes the drops that were interrupted.
    for (let count = 0; count <= this.indexCount; count++) await things.dropIndex(`extra${count}`);
    const layout = new Layout(this.name);
    let entryCount = 0;
    const range = { start: layout.keyAt(indexPlace(0)), end: layout.keyAt(indexPlace(2 ** 31)) };
    let readTs: bigint | undefined;
    for await (const page of client.store.pages(range, { limit: 1_000 })) {
      entryCount += page.rows.length;
      readTs = page.readTs;
    }
    let recordCount = 0;
    for await (const { rows } of client.store.pages(rangeOf({ prefix: layout.keyAt(RECORDS) }), {
      limit: 1_000,
      readTs,
    }))
      recordCount += rows.length;
    if (entryCount !== recordCount)
      throw new Broken('history', 'entries-equal-records', `${recordCount} records have ${entryCount} entries`);
  }

  private async hasDuplicates(client: Client): Promise<boolean> {
    return (await (await client.collection(this.name)).find({}).count()) > GROUPS;
  }
}

export class DroppedNamespace implements Target {
  readonly name = 'staging';
  readonly prefix = Namespace.of(this.name).keys.bytes;
  private readonly clients = new Map<ClientHost, Client>();

  put(host: ClientHost, key: string, value: string, ttlMs: number | undefined): Promise<unknown> {
    return this.clientOf(host).kv.put(key, value, ttlMs === undefined ? {} : { ttlMs });
  }

  async read(host: ClientHost): Promise<Map<string, string>> {
    const entries = await this.clientOf(host).kv.entries('').toArray();
    return new Map(entries.map(({ key, value }) => [key, value]));
  }

  connect(host: ClientHost): Client {
    return host.connectTo?.(this.name) as Client;
  }

  drop(client: Client): Promise<unknown> {
    return dropNamespace(client, (name) => dropIfExists(client, name));
  }

  private clientOf(host: ClientHost): Client {
    return this.clients.getOrInsertComputed(host, () => this.connect(host));
  }
}

async function dropIfExists(client: Client, name: string): Promise<void> {
  try {
    await (await client.collection(name)).drop();
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

function isNotFound(error: unknown): boolean {
  return error instanceof SynodError && error.kind === 'not-found';
}
