import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { connect, type Synod, type WriteOptions } from '@synod/sdk';
import { eventually, type Finished, synod } from '@synod/harness';
import { Place, type ReadyLine, type Up } from '../test-cluster';

const ACCOUNTS = Array.from({ length: 16 }, (_, index) => `account/${index}`);
const HOUR_MS = 3_600_000;
/** Distance of a node's HTTP port from its client port. */
const HTTP_PORT_OFFSET = 1_000;

/** Fields of `synod backup save --json` that the tests read. */
export interface Report {
  readonly complete: boolean;
  readonly shardCount: number;
  readonly shards: readonly { shard: number; nodeId: string; complete: boolean; keyCount: number }[];
  readonly missingShards: readonly number[];
  readonly rolledBackTo: string | null;
  readonly warnings: readonly string[];
}

/** Runs a test on a new cluster, whose killed processes stay down. */
export async function withDoomedCluster(
  args: readonly string[],
  test: (cluster: DoomedCluster) => Promise<void>,
): Promise<void> {
  const place = await Place.find();
  const up = place.up(['--no-restart', '--coordinators', '1', '--masters', '1', '--workers', '1', ...args]);
  let client: Synod | undefined;
  try {
    const ready = await up.ready();
    client = await connect({ endpoints: ready.consensus });
    await test(new DoomedCluster(place, up, ready, client));
  } finally {
    await client?.close();
    up.kill('SIGTERM');
    await up.ended();
    await place.remove();
  }
}

/** Cluster of real processes that a test destroys, with a record of what its clients were promised. */
export class DoomedCluster {
  /** Acknowledged values, except those that the transfers write. */
  readonly written = new Map<string, string>();
  /** Numbers of the acknowledged transfers. */
  readonly transferred: number[] = [];
  private startedCount = 0;

  constructor(
    readonly place: Place,
    private readonly up: Up,
    private readonly ready: ReadyLine,
    private readonly client: Synod,
  ) {}

  /** Writes small, large, expiring, overwritten and deleted keys. */
  async fill(): Promise<void> {
    const { kv } = this.client;
    const put = async (key: string, value: string, options?: WriteOptions): Promise<void> => {
      await kv.put(key, value, options);
      this.written.set(key, value);
    };
    await Promise.all(Array.from({ length: 500 }, (_, index) => put(`key/${index}`, `value ${index}`)));
    await Promise.all([
      put('key/0', 'overwritten'),
      put('large', 'x'.repeat(900_000)),
      put('hour', 'ttl', { ttlMs: HOUR_MS }),
    ]);
    await kv.delete('key/1');
    this.written.delete('key/1');
  }

  /** Starts transfers that run until the cluster fails, and waits until `count` of them are acknowledged. */
  async startTransfers(count: number): Promise<void> {
    const loop = async (): Promise<never> => {
      for (;;) await this.transfer();
    };
    for (let index = 0; index < 6; index++) loop().catch(() => undefined);
    await eventually('transfers', () => this.transferred.length >= count);
  }

  /** Moves one unit between two accounts, and writes a receipt that names them. */
  async transfer(): Promise<void> {
    const number = this.startedCount++;
    const [from = '', to = ''] = [number, number + 1 + (number % 7)].map((each) => ACCOUNTS[each % ACCOUNTS.length]);
    await this.client.transaction(async (transaction) => {
      const [debit, credit] = await Promise.all([transaction.get(from), transaction.get(to)]);
      transaction.put(from, String(Number(debit ?? 0) - 1));
      transaction.put(to, String(Number(credit ?? 0) + 1));
      transaction.put(`receipt/${number}`, `${from} ${to}`);
    });
    this.transferred.push(number);
  }

  /** Waits until every storage node has applied all that any replica of its shards has applied so far. */
  async caughtUp(): Promise<void> {
    const applied = async (): Promise<{ group: string; instance: number }[]> => {
      const pages = this.ready.storage.map(async (address) => {
        const port = Number(address.split(':')[1]) + HTTP_PORT_OFFSET;
        return (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      });
      const samples = (await Promise.all(pages)).join('').matchAll(/^synod_group_applied.*group="(.+?)".* (\d+)$/gm);
      return [...samples].map(([, group = '', instance]) => ({ group, instance: Number(instance) }));
    };
    const goals = await applied();
    expect(goals).toHaveLength(3 * 16);
    await eventually('the replicas to catch up', async () =>
      (await applied()).every((now) =>
        goals.every(({ group, instance }) => group !== now.group || instance <= now.instance),
      ),
    );
  }

  folderOf(id: string): string {
    return path.join(this.place.data, id);
  }

  logOf(id: string): string {
    return readFileSync(path.join(this.place.data, 'logs', `${id}.log`), 'utf8');
  }

  /** Kills nodes with SIGKILL, and waits until they are gone. */
  async kill(...ids: string[]): Promise<void> {
    const pids = this.ready.processes.filter(({ id }) => ids.includes(id)).map(({ pid }) => pid);
    expect(pids).toHaveLength(ids.length);
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    await eventually('the killed nodes to end', () => !this.place.processes().some((pid) => pids.includes(pid)));
  }

  async loseDisks(...ids: string[]): Promise<void> {
    await this.kill(...ids);
    for (const id of ids) rmSync(this.folderOf(id), { recursive: true });
  }

  /** Stops the client and the remaining nodes. */
  async stop(): Promise<void> {
    await this.client.close();
    this.up.kill('SIGTERM');
    await this.up.ended();
  }

  /** Runs `synod backup save` on the folders of some nodes. */
  save(backup: string, ids: readonly string[], ...flags: string[]): Promise<Finished> {
    const folders = ids.flatMap((id) => ['--data-dir', this.folderOf(id)]);
    return synod(['backup', 'save', path.join(this.place.folder, backup), ...folders, ...flags]);
  }

  /** Saves folders, checks that they stay as they are, and returns the report. */
  async saved(backup: string, ids: readonly string[], ...flags: string[]): Promise<Report> {
    const contents = (): unknown[] => ids.map((id) => contentsOf(this.folderOf(id)));
    const before = contents();
    const { code, out, output } = await this.save(backup, ids, '--json', ...flags);
    if (code !== 0) throw new Error(output);
    expect(contents()).toEqual(before);
    return JSON.parse(out.toString()) as Report;
  }

  /** Restores a backup into a new cluster, and returns all its keys. */
  async restored(backup: string, ...flags: string[]): Promise<Map<string, string>> {
    const place = await Place.find();
    const up = place.up(['--single', '--shards=16']);
    let client: Synod | undefined;
    try {
      client = await connect({ endpoints: (await up.ready()).consensus });
      expect(await place.synod(['backup', 'restore', path.join(this.place.folder, backup), ...flags])).toMatchObject({
        code: 0,
      });
      const rows = new Map<string, string>();
      for await (const { key, value, expiresAt } of client.kv.entries('', { metadata: true })) {
        expect(expiresAt !== undefined).toBe(key === 'hour');
        rows.set(key, value);
      }
      return rows;
    } finally {
      await client?.close();
      up.kill('SIGTERM');
      await up.ended();
      await place.remove();
    }
  }

  /** Checks every key: the written ones, the receipts of the given transfers, and each balance against all receipts. */
  expectIntact(rows: ReadonlyMap<string, string>, transfers: readonly number[]): void {
    const expected = new Map(this.written);
    const add = (account: string, amount: number): unknown =>
      expected.set(account, String(Number(expected.get(account) ?? 0) + amount));
    for (const [key, value] of rows) {
      if (!key.startsWith('receipt/')) continue;
      const [from = '', to = ''] = value.split(' ');
      expected.set(key, value);
      add(from, -1);
      add(to, 1);
    }
    expect(Object.fromEntries(rows)).toEqual(Object.fromEntries(expected));
    expect(transfers.filter((number) => !rows.has(`receipt/${number}`))).toEqual([]);
  }
}

/** Returns the name, the time of the last change and a hash of everything in a folder. */
function contentsOf(folder: string): unknown[] {
  return ['', ...readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
    const file = path.join(folder, name);
    const found = statSync(file);
    return [name, found.mtimeMs, found.isFile() && createHash('sha256').update(readFileSync(file)).digest('hex')];
  });
}
