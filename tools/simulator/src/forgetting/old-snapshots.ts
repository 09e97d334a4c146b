import { SAFE_POINT_SHARD } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import { spanOf } from '../../../../apps/storage-shard/src/state/rows/timestamps';
import { Broken } from '../broken';
import { type ClientHost, counted, pause, type Workload, type WorkloadContext } from '../workload/workload';

const PREFIX = '{old}/';
const KEYS = ['a', 'b', 'c', 'd'].map((name) => Buffer.from(PREFIX + name));
const ABSENCE_US_MAX = 5_000_000;

/**
 * Workload that overwrites and deletes keys while readers reread old snapshots. Each reread must return the same rows or fail as expired. A
 * snapshot must not expire while a lease protects it.
 */
export class OldSnapshots implements Workload {
  readonly name = 'old-snapshots';
  readonly clients = 4;
  private writes = 0;
  private readers = 0;

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost): Promise<void> {
    if (this.readers === this.clients - 1) return counted(this.context, this.write(host));
    this.readers++;
    return counted(this.context, this.readTwice(host)).finally(() => this.readers--);
  }

  check() {
    return [];
  }

  private write({ client, random }: ClientHost): Promise<void> {
    const key = KEYS[random.below(KEYS.length)] ?? '';
    if (random.below(3) === 0) return client.kv.delete(key);
    return client.kv.put(key, String(++this.writes).padEnd(random.below(1_000)));
  }

  private async readTwice(host: ClientHost): Promise<void> {
    const readTs = await host.timestamps.next();
    const heldUntilTs = host.random.below(5) === 0 ? await hold(host, readTs) : 0n;
    const first = await read(host, readTs);
    await pause(host, ABSENCE_US_MAX);
    const second = await read(host, readTs).catch(async (error: unknown) => {
      if (error instanceof SynodError && error.kind === 'expired' && (await host.timestamps.next()) < heldUntilTs)
        throw new Broken('history', 'safe-point-respects-protection', `the held snapshot at ${readTs} has expired`);
      throw error;
    });
    if (second !== first)
      throw new Broken(
        'history',
        'reads-stay-above-the-safe-point',
        `the snapshot at ${readTs} showed [${first}], then [${second}]`,
      );
  }
}

/**
 * Acquires a lease that keeps a snapshot readable, and never renews the lease. Returns the earliest timestamp at which the lease may
 * expire.
 */
async function hold({ client }: ClientHost, readTs: bigint): Promise<bigint> {
  const answer = await client.store.router.send({ kind: 'hold', shard: SAFE_POINT_SHARD, readTs });
  return readTs + spanOf(answer.leaseMs);
}

/** Returns the values of all existing keys, from either a scan or point reads. */
async function read({ client, random }: ClientHost, readTs: bigint): Promise<string> {
  const values =
    random.below(2) === 0
      ? (await client.store.firstPage(rangeOf({ prefix: PREFIX }), { limit: KEYS.length, readTs })).rows.map(
          ({ value }) => value,
        )
      : await client.snapshot((snapshot) => Promise.all(KEYS.map((key) => snapshot.get(key))), { at: readTs });
  return values.flatMap((value) => value?.toString().trim() ?? []).join();
}
