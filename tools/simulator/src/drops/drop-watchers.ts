import { type Change, watchedRange, type WatchedKeys } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { checkWatchCopies, type ShownChange, WatchCopy } from '@synod/simulation';
import type { StoreSamples } from '../backup/store-samples';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import { type ClientHost, counted, pause, sleep, type Workload, type WorkloadContext } from '../workload/workload';

/** Time for a healed cluster to wake a watch. It is far below the minute after which a watch reads by itself. */
const WAKE_US = 10_000_000;
/** Size of a page, at which most drops have several. */
const PAGE_ROWS = 4;

/**
 * Keeps copies of stored keys that are dropped again and again. Each copy must equal the store at every whole batch. For each set of keys,
 * one watcher reads steadily. Another stalls, stops, and resumes from its cursor in another client, also in the middle of a drop.
 */
export class DropWatchers implements Workload {
  readonly name = 'watchers of drops';
  readonly clients = 0;
  private readonly copies: WatchCopy[] = [];
  private readonly watchers: { readonly keys: WatchedKeys; copy: WatchCopy }[] = [];
  private readonly reads: Promise<unknown>[] = [];
  private readonly sampled = new Set<bigint>();
  private readonly ending = new AbortController();
  private isFinishing = false;

  constructor(
    private readonly context: WorkloadContext,
    private readonly cluster: SimulatedCluster,
    private readonly watched: readonly WatchedKeys[],
    /** Samples to which the moments of the drops are added. */
    private readonly samples: StoreSamples,
  ) {}

  prepare(): Promise<void> {
    for (const keys of this.watched)
      for (const manner of ['steady', 'fitful'] as const)
        this.watch(keys, manner).catch((error: unknown) => this.cluster.world.fail(error));
    return Promise.resolve();
  }

  step(): Promise<void> {
    return Promise.resolve();
  }

  async finish(host: ClientHost): Promise<void> {
    const { world } = this.cluster;
    this.isFinishing = true;
    const deadlineUs = world.now + WAKE_US;
    for (const watcher of this.watchers) {
      while (!watcher.copy.equals(await rowsAt(host, watcher.keys, undefined))) {
        if (world.now > deadlineUs)
          throw new Broken('liveness', 'watches-catch-up', `${watcher.copy.name} stays behind`);
        await sleep(host, 200_000);
      }
    }
    this.ending.abort();
    await Promise.all(this.reads);
  }

  check() {
    for (const { name, changes, faults } of this.copies)
      if (new Set(changes.map(({ key, version }) => `${version} ${key}`)).size < changes.length)
        faults.push(['changes-in-commit-order', `${name} shows a change twice`]);
    return Object.entries(checkWatchCopies(this.copies, [])).map(([name, verdict]) => ({ name, verdict }));
  }

  private async watch(keys: WatchedKeys, manner: 'steady' | 'fitful'): Promise<void> {
    const { clients, world } = this.cluster;
    const { signal } = this.ending;
    const watcher = { keys, copy: this.newCopy(keys, manner) };
    let isInDrop = false;
    // The first machine runs the follower, and loses its power.
    for (let turn = this.watchers.push(watcher); !signal.aborted; turn++) {
      const host = clients[1 + (turn % (clients.length - 1))]?.host as ClientHost;
      const { copy } = watcher;
      const options = { after: copy.cursor, snapshot: true, pageRows: PAGE_ROWS, signal };
      const { ready, batches } = host.client.store.watches.open(keys, options);
      try {
        // An outage may keep a watch from beginning, but must not end one.
        if (
          await ready.then(
            () => false,
            (error: unknown) => signal.aborted || isOutage(error),
          )
        )
          continue;
        if (isInDrop) world.probes.sometimes('watch-resumed-in-drop');
        for await (const { changes, cursor, ts, partial } of batches) {
          copy.add({ changes: changes.map(shown), cursor, timestamp: ts, partial }, world.now);
          isInDrop = partial && changes[0]?.value === undefined;
          if (isInDrop) this.sampleAround(host, ts + 1n);
          if (!partial) this.reads.push(this.compare(host, keys, copy));
          if (manner === 'steady' || this.isFinishing) continue;
          if (host.random.below(3) === 0) await pause(host, host.random.below(8) === 0 ? 3_000_000 : 100_000);
          if (host.random.below(4) === 0) break;
        }
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
        world.probes.sometimes('watch-expired');
        watcher.copy = this.newCopy(keys, manner);
        isInDrop = false;
      }
    }
  }

  private newCopy({ key, isPrefix }: WatchedKeys, manner: string): WatchCopy {
    const text = key.toString('latin1');
    const covers = (other: string): boolean => (isPrefix ? other.startsWith(text) : other === text);
    const copy = new WatchCopy(`copy ${this.copies.length} (${manner}, ${JSON.stringify(text)})`, covers);
    this.copies.push(copy);
    return copy;
  }

  /** Reads the whole store just before and at the drop of one shard. Other shards are then often in the middle of the same drop. */
  private sampleAround(host: ClientHost, version: bigint): void {
    if (this.sampled.has(version)) return;
    this.sampled.add(version);
    for (const at of [version - 1n, version])
      this.reads.push(
        counted(
          this.context,
          this.samples.read(host, at).then(() => undefined),
        ),
      );
  }

  /** Compares a copy with a snapshot at its cursor, unless the store has forgotten that time. */
  private async compare(host: ClientHost, keys: WatchedKeys, copy: WatchCopy): Promise<void> {
    const compare = copy.comparison();
    try {
      compare(await rowsAt(host, keys, copy.timestamp));
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'expired') this.cluster.world.fail(error);
    }
  }
}

async function rowsAt(
  { client }: ClientHost,
  keys: WatchedKeys,
  readTs: bigint | undefined,
): Promise<{ key: string; value: string }[]> {
  for (;;) {
    try {
      const pages = await Array.fromAsync(client.store.pages(watchedRange(keys), { limit: 1_000, readTs }));
      return pages.flatMap(({ rows }) =>
        rows.map(({ key, value }) => ({ key: key.toString('latin1'), value: value.toString('latin1') })),
      );
    } catch (error) {
      if (!isOutage(error)) throw error;
    }
  }
}

function shown({ key, value, version }: Change): ShownChange {
  return { key: key.toString('latin1'), value: value?.toString('latin1'), version };
}

function isOutage(error: unknown): boolean {
  return error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'overloaded');
}
