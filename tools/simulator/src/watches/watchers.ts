import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { KeyValue } from '@synod/sdk';
import { type AttemptedPut, checkWatchCopies, WatchCopy } from '@synod/simulation';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import {
  type ClientHost,
  counted,
  endOfFailure,
  inBurst,
  pause,
  sleep,
  type Workload,
  type WorkloadContext,
} from '../workload/workload';

const PREFIX = 'watched/';
const TAGGED = `${PREFIX}{tag}/`;
const KEYS = [...Array.from({ length: 8 }, (_, index) => `${PREFIX}${index}`), `${TAGGED}0`, `${TAGGED}1`];
/** Keys that lengthen the snapshot to two pages. They are seldom written, so a lost change stays visible. */
const QUIET_KEYS = Array.from({ length: 12 }, (_, index) => `${PREFIX}quiet/${index}`);
/** Key right behind the watched range. */
const OUTSIDE = 'watched0';
/** Time for a healed cluster to wake a watch. It is far below the minute after which a watch reads by itself. */
const WAKE_US = 10_000_000;

/** How a watcher reads: `steady` keeps one watch, and `fitful` stalls, stops, and resumes from its cursor in another client. */
type Manner = 'steady' | 'fitful';

const WATCHERS: readonly (readonly [string | { readonly key: string }, Manner])[] = [
  [PREFIX, 'steady'],
  [PREFIX, 'fitful'],
  [TAGGED, 'steady'],
  [{ key: `${PREFIX}0` }, 'steady'],
  // Nobody else watches these keys, so their feed begins late at a restarted node.
  [`${PREFIX}quiet/`, 'fitful'],
];

/** Writes keys in every way, while watchers keep copies of them. Each copy must equal the store at every cursor. */
export class Watchers implements Workload {
  readonly name = 'watchers';
  readonly clients = 4;
  private readonly puts: AttemptedPut[] = [];
  private readonly copies: WatchCopy[] = [];
  /** Latest copy of each watcher. A watcher begins a new copy when its cursor has expired. */
  private readonly latest = new Map<number, WatchCopy>();
  private readonly comparisons: Promise<void>[] = [];
  private readonly ending = new AbortController();
  private isFinishing = false;

  constructor(
    private readonly context: WorkloadContext,
    private readonly cluster: SimulatedCluster,
    /** Shortest retention time of the run. */
    private readonly retentionMs: number,
  ) {}

  async prepare(host: ClientHost): Promise<void> {
    await this.putAll(host, [...KEYS, ...QUIET_KEYS]);
    for (const [index, [keys, manner]] of WATCHERS.entries())
      this.watch(index, keys, manner).catch((error: unknown) => this.cluster.world.fail(error));
  }

  step(host: ClientHost): Promise<void> {
    return inBurst(host, () => counted(this.context, this.write(host)));
  }

  async finish(host: ClientHost): Promise<void> {
    this.isFinishing = true;
    // The last write would hide a lost wake-up, so the copies must catch up without it first.
    await this.caughtUp(host);
    await this.putAll(host, [...KEYS, ...QUIET_KEYS]);
    await this.caughtUp(host);
    for (const copy of this.latest.values()) copy.isFinal = true;
    this.ending.abort();
    await Promise.all(this.comparisons);
  }

  check() {
    return Object.entries(checkWatchCopies(this.copies, this.puts)).map(([name, verdict]) => ({ name, verdict }));
  }

  private async write(host: ClientHost): Promise<void> {
    const { client, random } = host;
    const pick = (): string => {
      const keys = random.below(8) === 0 ? [...QUIET_KEYS, OUTSIDE] : KEYS;
      return keys[random.below(keys.length)] as string;
    };
    const chance = random.below(10);
    if (chance === 0) return client.kv.delete(pick());
    if (chance === 1) {
      await client.kv.increment(`${PREFIX}counter`);
      return;
    }
    if (chance < 5) return this.putAll(host, [...new Set([pick(), pick(), pick()])], pick());
    const put = this.attempt(host, [pick()]);
    const options = chance === 5 ? { ttlMs: 1 + random.below(1_000) } : {};
    await this.judged(() => put, client.kv.put(put.keys[0] as string, put.value, options));
  }

  /** Writes keys in a transaction. Each attempt has its own value, so that a watch cannot show an aborted attempt unnoticed. */
  private putAll(host: ClientHost, keys: readonly string[], read?: string): Promise<void> {
    let last: AttemptedPut | undefined;
    const committing = host.client.transaction(async (transaction) => {
      if (last !== undefined) last.outcome = 'no';
      const put = (last = this.attempt(host, keys, host.client));
      if (read !== undefined) await transaction.get(read);
      for (const key of keys) transaction.put(key, put.value);
    });
    return this.judged(() => last, committing);
  }

  private attempt({ random }: ClientHost, keys: readonly string[], connection?: object): AttemptedPut {
    // The store keeps a large value apart from its row.
    const value = `v${this.puts.length}`.padEnd(random.below(10) === 0 ? 600 : 0, '.');
    const put: AttemptedPut = { keys, value, beganUs: this.context.world.now, outcome: 'unknown', connection };
    this.puts.push(put);
    return put;
  }

  /** Waits for a write, and records its outcome in its last attempt. */
  private async judged(last: () => AttemptedPut | undefined, write: Promise<unknown>): Promise<void> {
    let outcome: AttemptedPut['outcome'] = 'yes';
    try {
      await write;
    } catch (error) {
      outcome = endOfFailure(error) === 'fail' ? 'no' : 'unknown';
      throw error;
    } finally {
      const put = last();
      if (put !== undefined) Object.assign(put, { outcome, endedUs: this.context.world.now });
    }
  }

  private async watch(index: number, keys: string | { readonly key: string }, manner: Manner): Promise<void> {
    const covers = (key: string): boolean => (typeof keys === 'string' ? key.startsWith(keys) : key === keys.key);
    const newCopy = (): WatchCopy => {
      const made = new WatchCopy(`copy ${this.copies.length} (${manner}, ${JSON.stringify(keys)})`, covers);
      this.copies.push(made);
      this.latest.set(index, made);
      return made;
    };
    const { clients } = this.cluster;
    for (let [copy, turn] = [newCopy(), index]; !this.ending.signal.aborted; turn++) {
      const host = clients[turn % clients.length]?.host as ClientHost;
      const watch = host.client.kv.watch(keys, {
        after: copy.cursor,
        snapshot: true,
        signal: this.ending.signal,
      });
      // An outage may keep a watch from beginning, but must not end one.
      if (
        await watch.ready.then(
          () => false,
          (error: unknown) => this.ending.signal.aborted || isOutage(error),
        )
      )
        continue;
      try {
        for await (const batch of watch) {
          copy.add(batch, this.context.world.now);
          if (!batch.partial) this.comparisons.push(this.compare(host, copy));
          if (manner === 'steady' || this.isFinishing) continue;
          if (host.random.below(3) === 0) await pause(host, host.random.below(4) === 0 ? 3_000_000 : 200_000);
          if (host.random.below(4) === 0) break;
        }
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
        await this.checkExpiry(host, copy);
        copy = newCopy();
      }
    }
  }

  /** Compares a copy with a snapshot at its cursor, unless the store has forgotten that time. */
  private async compare(host: ClientHost, copy: WatchCopy): Promise<void> {
    const [compare, at] = [copy.comparison(), copy.timestamp];
    try {
      compare(await persist(() => host.client.snapshot((snapshot) => snapshot.entries(PREFIX).toArray(), { at })));
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'expired') this.cluster.world.fail(error);
    }
  }

  private async checkExpiry(host: ClientHost, copy: WatchCopy): Promise<void> {
    this.cluster.world.probes.sometimes('watch-expired');
    const ageMs = Number(((await persist(() => host.timestamps.next())) - copy.timestamp) >> LOGICAL_BITS);
    if (ageMs < this.retentionMs - 1 || (copy.cursor === undefined && this.retentionMs > 60_000))
      throw new Broken('history', 'only-old-cursors-expire', `${copy.name} has expired after ${ageMs} ms`);
  }

  private async caughtUp(host: ClientHost): Promise<void> {
    const { world } = this.context;
    for (const deadlineUs = world.now + WAKE_US; ; await sleep(host, 200_000)) {
      const stored: KeyValue[] = await persist(() => host.client.kv.entries(PREFIX).toArray());
      const behind = [...this.latest.values()].find((copy) => !copy.equals(stored));
      if (behind === undefined) return;
      if (world.now > deadlineUs) throw new Broken('liveness', 'watches-catch-up', `${behind.name} stays behind`);
    }
  }
}

async function persist<T>(read: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (!isOutage(error)) throw error;
    }
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'overloaded');
}
