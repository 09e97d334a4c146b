import { LOGICAL_BITS } from '@synod/metadata';
import { rangeOf } from '@synod/routing';
import type { Entry } from '@synod/sdk';
import { type Anomaly, verdictOf } from '@synod/simulation';
import type { Transaction } from '@synod/store-client';
import { type ClientHost, counted, pause, type Workload, type WorkloadContext } from '../workload/workload';

const PREFIX = 'held/';
const KEYS = ['a', 'b', 'c', 'd'];
const TTLS_MS = [undefined, 30, 400, 3_600_000];
const HOUR_MS = 3_600_000;

/** State that an acknowledged write has left. */
interface Expected {
  readonly value: string;
  readonly version: bigint;
  readonly deadline: bigint | undefined;
}

/**
 * Workload for deadlines, versions and range deletions. Each step owns a folder of keys on several shards, so it knows their exact history.
 * It writes them in a transaction, renews one, reads them in every way, and deletes the folder. A step ends at its first failed call.
 */
export class Deadlines implements Workload {
  readonly name = 'deadlines';
  readonly clients = 2;
  private readonly anomalies: Anomaly[] = [];
  private readonly revivals: Anomaly[] = [];
  /** Keys beside the deleted folders, which must stay. */
  private readonly neighbours: string[] = [];
  private folders = 0;

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost): Promise<void> {
    return counted(this.context, this.useFolder(host, `${PREFIX}${this.folders++}/`));
  }

  /** Waits until the keys that failed steps have left behind are expired. */
  async finish(host: ClientHost): Promise<void> {
    const now = await host.timestamps.next();
    for (;;) {
      const { rows } = await host.client.store.firstPage(rangeOf({ prefix: PREFIX }), { limit: 10_000 });
      const keys = new Set(rows.map(({ key }) => key.toString()));
      if (rows.every(({ deadline = now }) => deadline >= now)) {
        for (const key of this.neighbours) if (!keys.has(key)) this.report('deleted outside the range', key);
        return;
      }
      await pause(host, 500_000);
    }
  }

  check() {
    return [
      { name: 'keys-keep-their-deadlines', verdict: verdictOf(this.anomalies) },
      { name: 'writes-miss-expired-keys', verdict: verdictOf(this.revivals) },
    ];
  }

  private async useFolder(host: ClientHost, folder: string): Promise<void> {
    const { client, random } = host;
    const expected = await this.write(host, folder);
    await this.compare(host, folder, expected);
    await this.renew(host, `${folder}${KEYS[random.below(KEYS.length)]}`, expected);
    await pause(host, 60_000);
    await this.compare(host, folder, expected);
    await client.kv.deleteRange(folder);
    for await (const { key } of client.kv.entries(folder)) this.report('left by deleteRange', key);
    if (await client.kv.renew(`${folder}a`, HOUR_MS)) this.report('renewed after its deletion', `${folder}a`);
  }

  private async write({ client, random }: ClientHost, folder: string): Promise<Map<string, Expected>> {
    const writes = KEYS.map((name) => ({
      key: folder + name,
      ttlMs: TTLS_MS[random.below(TTLS_MS.length)],
      way: random.below(3),
    }));
    // The first key after the folder.
    const neighbour = `${folder.slice(0, -1)}0`;
    const work = (transaction: Transaction): Promise<bigint> => {
      for (const { key, ttlMs, way } of writes) {
        if (way === 0) transaction.increment(key, 1, ttlMs);
        else transaction.put(key, '1', way === 1 ? { ttlMs } : { deadline: after(transaction.readTs, ttlMs) });
      }
      transaction.put(neighbour, '');
      return Promise.resolve(transaction.readTs);
    };
    const { ts, value: readTs } = await client.store.transactions.run(work);
    this.neighbours.push(neighbour);
    return new Map(
      writes.map(({ key, ttlMs, way }) => [
        key,
        { value: '1', version: ts, deadline: after(way === 2 ? readTs : ts, ttlMs) },
      ]),
    );
  }

  private async renew({ client, random }: ClientHost, key: string, expected: Map<string, Expected>): Promise<void> {
    const ttlMs = TTLS_MS[random.below(TTLS_MS.length)];
    const { outcome, ts } = await client.store.direct.mutate({ kind: 'renew', key: Buffer.from(key), ttlMs });
    const before = expected.get(key) as Expected;
    // The deletion precedes the whole batch, so the comparison is exact only to the millisecond.
    if (outcome === 'written' && before.deadline !== undefined && before.deadline >> LOGICAL_BITS < ts >> LOGICAL_BITS)
      this.revivals.push({
        name: 'renewed after its deadline',
        detail: `${key} ended at ${before.deadline}, and was renewed at ${ts}`,
        operations: [],
      });
    if (outcome === 'written') expected.set(key, { ...before, version: ts, deadline: after(ts, ttlMs) });
    else this.checkEntry(key, undefined, before, ts);
  }

  private async compare(host: ClientHost, folder: string, expected: ReadonlyMap<string, Expected>): Promise<void> {
    const { client, random } = host;
    const keys = [...expected.keys()];
    const way = random.below(3);
    const found = await (way === 0
      ? Promise.all(keys.map((key) => client.kv.getEntry(key)))
      : client.snapshot((snapshot) =>
          way === 1
            ? Promise.all(keys.map((key) => snapshot.getEntry(key)))
            : snapshot.entries(folder, { metadata: true }).toArray(),
        ));
    const now = await host.timestamps.next();
    for (const [key, state] of expected)
      this.checkEntry(
        key,
        found.find((entry) => entry?.key === key),
        state,
        now,
      );
  }

  /** @param now timestamp at or after the read */
  private checkEntry(key: string, entry: Entry | undefined, { value, version, deadline }: Expected, now: bigint): void {
    if (entry === undefined) {
      if (deadline === undefined || deadline > now) this.report('early expiry', `${key} is missing at ${now}`);
      return;
    }
    const wanted = [value, version, deadline && deadline >> LOGICAL_BITS].join();
    const read = [entry.value, entry.version, entry.expiresAt?.getTime()].join();
    if (read !== wanted) this.report('wrong value, version or deadline', `${key} has ${read} in place of ${wanted}`);
  }

  private report(name: string, detail: string): void {
    this.anomalies.push({ name, detail, operations: [] });
  }
}

function after(ts: bigint, ttlMs: number | undefined): bigint | undefined {
  return ttlMs === undefined ? undefined : ts + (BigInt(ttlMs) << LOGICAL_BITS);
}
