import type { Collection } from '@synod/sdk';
import { callWithin, type SynodError, waitFor } from '@synod/runtime';
import { Broken } from '../broken';
import { type ClientHost, endOfFailure, sleep, type WorkloadContext } from '../workload/workload';

/** Time limit of one call. */
const CALL_MS = 5_000;
const LIMITS = { timeoutMs: CALL_MS };
const QUICK_US = 1_000_000;
const PAUSE_US = 1_000_000;
/** Keys that lie in all four shards of a cluster. */
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
/** Text that no narrow link carries. */
const LARGE = 'x'.repeat(2_000);

/** History of one kind of call. */
interface Outcomes {
  /** Start of the latest call that has succeeded. */
  succeededUs: number;
  /** Start and error of the latest call that has failed. */
  failure: { readonly startUs: number; readonly message: string } | undefined;
}

/** Application that repeats every kind of call. Its watches and its worker stay open from its start. */
export class EveryCall {
  private readonly outcomes = new Map<string, Outcomes>();
  /** Callbacks by the text that a watch or the worker must receive. */
  private readonly awaited = new Map<string, () => void>();
  /** Kind and start of each call that has ended, and whether it has succeeded within a second. */
  private readonly ended: { readonly kind: string; readonly startUs: number; readonly isQuick: boolean }[] = [];
  private items: Collection | undefined;
  private loops = 0;
  private isPaused = false;
  private nextId = 0;

  private readonly calls: Readonly<Record<string, (id: string) => Promise<unknown>>> = {
    put: () => Promise.all(KEYS.map((key) => this.host.client.kv.put(this.own(key), LARGE, LIMITS))),
    get: () => Promise.all(KEYS.map((key) => this.host.client.kv.get(this.own(key), LIMITS))),
    list: () => this.host.client.kv.entries(this.own(''), { limit: KEYS.length, ...LIMITS }).toArray(),
    transaction: () =>
      this.host.client.transaction(async (transaction) => {
        await transaction.get(this.own('counter/a'));
        for (const key of KEYS) transaction.put(this.own(`counter/${key}`), key === 'a' ? LARGE : key);
      }, LIMITS),
    query: async (id) => {
      const indexes = { byOwner: ['owner'] };
      this.items ??= await this.host.client.collection('items', { key: ['id'], indexes }, LIMITS);
      await this.items.put({ id: this.name, owner: this.name, text: id + LARGE }, LIMITS);
      return this.items.find({ owner: this.name }).page(LIMITS);
    },
    queue: (id) => this.arrival(id, this.host.client.queues.enqueue(this.name, id + LARGE, LIMITS)),
    watch: (id) => this.arrival(id, this.host.client.kv.put(this.own(`watched/${id}`), id + LARGE, LIMITS)),
    coordination: (id) => this.arrival(id, this.host.client.coordination.put(this.own('key'), id + LARGE, LIMITS)),
    lock: (id) => Promise.all([0, 1].map(() => this.host.client.locks.with(id, LIMITS, () => Promise.resolve()))),
  };

  constructor(
    private readonly context: WorkloadContext,
    private readonly host: ClientHost,
    private readonly name: string,
  ) {}

  /** Whether any call is in progress, or will follow. */
  get isBusy(): boolean {
    return this.loops > 0;
  }

  /** Starts the worker and the watches. */
  async open(): Promise<void> {
    const { kv, queues, coordination } = this.host.client;
    queues.work<string>(this.name, ({ data }) => this.arrived(data));
    const watch = kv.watch({ prefix: this.own('watched/') });
    const [, events] = await Promise.all([watch.ready, coordination.watch(this.own('key'))]);
    const followStore = async (): Promise<void> => {
      for await (const { changes } of watch) for (const { value } of changes) this.arrived(value);
    };
    const followCoordination = async (): Promise<void> => {
      for await (const { entry } of events) this.arrived(entry.value);
    };
    // A watch that fails leaves a rejection unhandled, which fails the seed.
    void Promise.all([followStore(), followCoordination()]);
  }

  /** Repeats each kind of call until `pause`. */
  resume(): void {
    this.isPaused = false;
    for (const [kind, call] of Object.entries(this.calls)) void this.repeat(kind, call);
  }

  pause(): void {
    this.isPaused = true;
  }

  /** Returns the kinds of which no call has begun and succeeded since a time. */
  missingSince(sinceUs: number): string[] {
    return Object.keys(this.calls).filter((kind) => (this.outcomes.get(kind)?.succeededUs ?? -1) < sinceUs);
  }

  /** @throws {Broken} `check` unless each kind has succeeded in a call that began since a time */
  checkSucceededSince(sinceUs: number, check: string): void {
    this.blame(this.missingSince(sinceUs), check);
  }

  /** @throws {Broken} `check` if a call that began since a time has failed */
  checkNoneFailedSince(sinceUs: number, check: string): void {
    const failed = [...this.outcomes].filter(([, { failure }]) => (failure?.startUs ?? -1) >= sinceUs);
    const kinds = failed.map(([kind]) => kind);
    this.blame(kinds, check);
  }

  /** @throws {Broken} `check` unless a share of the calls that began since a time have succeeded within a second */
  checkQuickSince(sinceUs: number, shareMin: number, check: string): void {
    const calls = this.ended.filter(({ startUs }) => startUs >= sinceUs);
    const slow = calls.filter(({ isQuick }) => !isQuick).map(({ kind, startUs }) => `${kind} at ${startUs} µs`);
    if (slow.length > (1 - shareMin) * calls.length)
      throw new Broken('liveness', check, `${slow.length} of ${calls.length} calls were slow: ${slow.join(', ')}`);
  }

  private blame(kinds: readonly string[], check: string): void {
    if (kinds.length === 0) return;
    const lines = kinds.map((kind) => `${kind}: ${this.outcomes.get(kind)?.failure?.message ?? 'no answer'}`);
    throw new Broken('liveness', check, lines.join('\n'));
  }

  private async repeat(kind: string, call: (id: string) => Promise<unknown>): Promise<void> {
    const { world, tally } = this.context;
    const outcomes = this.outcomes.get(kind) ?? { succeededUs: -1, failure: undefined };
    this.outcomes.set(kind, outcomes);
    this.loops++;
    do {
      const startUs = world.now;
      try {
        await call(`${this.name}-${this.nextId++}:`);
        outcomes.succeededUs = startUs;
        tally.acknowledged++;
      } catch (error) {
        tally[endOfFailure(error) === 'fail' ? 'failed' : 'unknown']++;
        outcomes.failure = { startUs, message: `at ${startUs} µs, ${(error as SynodError).message}` };
      }
      this.ended.push({ kind, startUs, isQuick: outcomes.succeededUs === startUs && world.now - startUs < QUICK_US });
      await sleep(this.host, PAUSE_US + this.host.random.below(PAUSE_US));
    } while (!this.isPaused);
    this.loops--;
  }

  /** Waits for a write, and then until a watch or the worker has received its text. */
  private async arrival(id: string, written: Promise<unknown>): Promise<void> {
    const received = new Promise<void>((resolve) => this.awaited.set(id, resolve));
    try {
      await written;
      await waitFor(this.host, callWithin(this.host.clock, CALL_MS * 1_000), received, 'the delivery');
    } finally {
      this.awaited.delete(id);
    }
  }

  private arrived(text = ''): void {
    this.awaited.get(text.slice(0, text.indexOf(':') + 1))?.();
  }

  private own(key: string): string {
    return `${this.name}/${key}`;
  }
}
