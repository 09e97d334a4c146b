import { stateRange } from '@synod/groups';
import { invariant } from '@synod/invariant';
import { type PointStore, SynodError } from '@synod/runtime';
import { readEvidence } from '../../../../apps/storage-shard/src/state/disputes/evidence';
import { groupOf, prefixOf } from '../../../../apps/storage-shard/src/state/shard-groups';
import { RowKeys, ROWS } from '../../../../apps/storage-shard/src/state/rows/shard-rows';
import { type ClientHost, pause } from '../workload/workload';
import type { Machine } from './ailing-disks';
import type { Scene } from './incidents';

/** Last value that the application writes to the key. */
export const RIGHT = 'right';
/** Value that the key has before `RIGHT`, and after the damage. */
const WRONG = 'wrong';
/** A `stale` row is an overwritten row that has returned. A `stray` row belongs to no key, so no client reads it. */
const DAMAGES = ['changed', 'stale', 'lost', 'stray'] as const;
const STRAY_KIND = 0xff;
/** Number of the table with the newest version of each key. */
const NEWEST = 1;
const READ_PAUSE_US_MAX = 300_000;
const MAX_AGE_MS = 100;
/** Time after which even a get with an age limit must know of a dispute. It allows for drifting clocks. */
const KNOWN_AFTER_US = 3 * MAX_AGE_MS * 1_000;

/**
 * Row that is damaged in one replica's store, with a valid checksum. Only a comparison of the replicas can detect the damage.
 *
 * A client keeps using the row's key. Checks the invariant `disputed-rows-are-not-served`: no operation that begins after the shard has
 * recorded the dispute sees anything but the right value.
 */
export class WrongRow {
  readonly key: string;
  private readonly damage: (typeof DAMAGES)[number];
  private readonly host: ClientHost;
  /** Whether each data folder had the wrong row when its node last ran. */
  private readonly folders = new Map<string, boolean>();
  /** Log position from which on every replica has the right value. */
  private writtenThrough = 0;
  private staleRow: Buffer | undefined;
  private recordedAtUs: number | undefined;

  constructor(
    private readonly scene: Scene,
    readonly shard: number,
    name: string,
  ) {
    this.damage = scene.draws.pick(DAMAGES);
    this.host = scene.cluster.clients[0]?.host as ClientHost;
    let number = 0;
    while (this.host.client.store.routing.shardOf(Buffer.from(`${name}/${number}`)) !== shard) number++;
    this.key = `${name}/${number}`;
  }

  /** Whether a replica has been seen with a dispute about the row. */
  get isRecorded(): boolean {
    return this.recordedAtUs !== undefined;
  }

  /** Writes the key twice, and waits until all replicas have it. */
  async write(): Promise<void> {
    const { cluster, run, victim } = this.scene;
    const holders = cluster.storage.filter(({ host }) => host?.groups.has(this.shard));
    for (const value of [WRONG, RIGHT]) {
      this.staleRow = this.storeOf(victim).get(this.rowKey(victim));
      await run.finished('key-is-written', () => this.host.client.kv.put(this.key, value));
      await run.until('key-is-written', () => holders.every((machine) => this.valueOn(machine) === value));
    }
    this.writtenThrough = Math.min(...holders.map((machine) => this.appliedOn(machine)));
  }

  /** Damages the row on one machine, and starts the client. */
  async plant(machine: Machine): Promise<void> {
    const store = this.storeOf(machine);
    const key = this.rowKey(machine);
    const row = {
      changed: () => Buffer.concat([(store.get(key) as Buffer).subarray(0, -RIGHT.length), Buffer.from(WRONG)]),
      stale: () => this.staleRow,
      lost: () => undefined,
      stray: () => Buffer.from(WRONG),
    }[this.damage]();
    store.transaction((transaction) => (row === undefined ? transaction.remove(key) : transaction.put(key, row)));
    this.observe();
    await this.scene.run.finished('store-flushes', () => store.flush());
    this.use().catch((error: unknown) => this.scene.cluster.world.fail(error));
  }

  /** Looks at the running replicas. Call this method often, because a stopped node cannot be examined. */
  observe(): void {
    const { cluster } = this.scene;
    for (const machine of cluster.storage) {
      if (machine.host === undefined) continue;
      const hasKey = this.appliedOn(machine) >= this.writtenThrough;
      this.folders.set(cluster.incarnationOf(machine.name), hasKey && this.isWrongOn(machine));
      const replica = machine.host.replicas.hosts.get(this.shard);
      if (replica?.disputes.dispute !== undefined && readEvidence(replica.digesting, this.row) !== undefined)
        this.recordedAtUs ??= cluster.world.now;
    }
  }

  /** Reports whether a machine had the wrong row at the latest `observe`. */
  isOn({ name }: Machine): boolean {
    return this.folders.get(this.scene.cluster.incarnationOf(name)) === true;
  }

  private async use(): Promise<never> {
    const { client, random } = this.host;
    const { key } = this;
    const { world } = this.scene.cluster;
    const operations: Record<string, () => Promise<unknown>> = {
      get: () => client.kv.get(key),
      'recent get': () => client.kv.get(key, { maxAgeMs: MAX_AGE_MS }),
      'snapshot read': () => client.snapshot((snapshot) => snapshot.get(key)),
      scan: async () => {
        for await (const { value } of client.kv.entries(key)) return value;
        return undefined;
      },
      // A wrong replica writes the key and stores another result than the others, so the damage spreads to further rows.
      'compare-and-set': async () => ((await client.kv.compareAndSet(key, WRONG, WRONG)) ? WRONG : RIGHT),
      transaction: () =>
        client.transaction(async (tx) => {
          tx.put(`seen/${key}`, 'yes');
          return tx.get(key);
        }),
    };
    const all = Object.entries(operations);
    for (;;) {
      await pause(this.host, READ_PAUSE_US_MAX);
      const [name, operation] = all[random.below(all.length)] as (typeof all)[number];
      const mustKnow = world.now >= (this.recordedAtUs ?? Infinity) + (name === 'recent get' ? KNOWN_AFTER_US : 0);
      try {
        const value = String(await operation());
        invariant(
          value === RIGHT || !mustKnow,
          'disputed-rows-are-not-served',
          () => `a ${name} of ${key} saw ${value}`,
        );
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        if (error.kind === 'disputed') world.probes.sometimes('disputed-key-refused');
      }
    }
  }

  private isWrongOn(machine: Machine): boolean {
    if (this.damage === 'stray') return this.storeOf(machine).get(this.rowKey(machine)) !== undefined;
    return this.valueOn(machine) !== RIGHT;
  }

  private valueOn(machine: Machine): string | undefined {
    const { versions } = new RowKeys(this.prefixOn(machine));
    return versions.newest(this.storeOf(machine), Buffer.from(this.key))?.value?.toString();
  }

  private appliedOn({ host }: Machine): number {
    return host?.groups.get(this.shard)?.status().appliedThrough ?? -1;
  }

  /** Key of the damaged row, without the shard's prefix. */
  private get row(): Buffer {
    const kind = this.damage === 'stray' ? Buffer.of(STRAY_KIND) : Buffer.of(ROWS.versions, NEWEST);
    return Buffer.concat([kind, Buffer.from(this.key)]);
  }

  private rowKey(machine: Machine): Buffer {
    return Buffer.concat([this.prefixOn(machine), this.row]);
  }

  private prefixOn(machine: Machine): Buffer {
    return Buffer.from(stateRange(this.storeOf(machine), groupOf(this.shard), prefixOf(this.shard)).start);
  }

  private storeOf(machine: Machine): PointStore {
    return this.scene.disks.optionsOf(machine).store;
  }
}
