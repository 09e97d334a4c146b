import { SynodError } from '@synod/runtime';
import type { Transaction } from '@synod/sdk';
import { type Anomaly, checkListAppend, History, type ListStep, verdictOf } from '@synod/simulation';
import { impatiently } from '../workload/impatience';
import { type ClientHost, pause, recordFailure, type Workload, type WorkloadContext } from '../workload/workload';

/** Number of lists in use. Transactions only read the first, and plain appends change it, so no claim protects it. */
const LIVE_KEYS = 4;
const APPENDS_PER_KEY = 60;
const CROWD_MAX = 12;
const SLOW_US = 150_000;

const WAYS_TO_READ = ['get', 'get', 'get', 'get', 'get', 'lock', 'scan', 'version', 'timestamp'] as const;
/** Behaviour of a function after its first run. A first run always appends, so that it meets a conflict and joins the others. */
const LATER_RUNS = [
  'append',
  'append',
  'append',
  'append',
  'append',
  'append',
  'throw',
  'read',
  'slow',
  'await',
] as const;

type Read = ListStep & { readonly f: 'read' };
type Append = ListStep & { readonly f: 'append' };

interface Plan {
  readonly keys: readonly string[];
  readonly appends: readonly Append[];
  readonly way: (typeof WAYS_TO_READ)[number];
  readonly later: (typeof LATER_RUNS)[number];
}

/** Reads of one run, and the versions or the timestamp that it got for them. */
interface Seen {
  readonly steps: readonly ListStep[];
  readonly stamps: readonly { readonly read: Read; readonly ts: bigint; readonly is: 'version' | 'timestamp' }[];
}

/** Error of a function. It carries the function's reads to the caller, as a refusal with a reason would. */
class Refusal extends Error {
  constructor(readonly seen: Seen) {
    super('the function refuses');
  }
}

/**
 * Workload for shared commits. Each client starts a crowd of transactions that append to the same few lists. Some throw, only read, are slow,
 * await another, or lose their caller. Every result and every error enters one history, which must be strictly serializable.
 */
export class Crowds implements Workload {
  readonly name = 'crowds';
  private readonly history: History<readonly Append[], readonly ListStep[]>;
  private readonly lengths = new Map<string, number>();
  private readonly live: string[] = [];
  private readonly misnamed: Anomaly[] = [];
  private operations = 0;

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
  ) {
    this.history = new History(() => context.world.now);
    for (let slot = 0; slot < LIVE_KEYS; slot++) this.live.push(this.newKey());
  }

  async step(host: ClientHost): Promise<void> {
    const calls: Promise<void>[] = [];
    for (let count = 2 + host.random.below(CROWD_MAX - 1); count > 0; count--)
      calls.push(this.transact(host, calls.at(-1)));
    await Promise.all([...calls, pause(host, 40_000).then(() => this.appendPlainly(host))]);
  }

  async finish({ client }: ClientHost): Promise<void> {
    const pending = this.history.invoke('final', []);
    const keys = [...this.lengths.keys()];
    pending.ok(await client.transaction((tx) => Promise.all(keys.map(async (key) => readOf(key, await tx.get(key))))));
  }

  check() {
    return [
      { name: 'shared-results-follow-the-commit', verdict: checkListAppend(this.history.operations()) },
      { name: 'one-version-per-value', verdict: verdictOf(this.misnamed) },
    ];
  }

  private async transact(host: ClientHost, previous: Promise<void> | undefined): Promise<void> {
    const plan = this.draw(host);
    let runs = 0;
    const work = async (tx: Transaction): Promise<Seen> => {
      const kind = runs++ === 0 ? 'append' : plan.later;
      const seen = await read(tx, plan);
      if (kind === 'read') return seen;
      if (kind === 'slow') await pause(host, SLOW_US);
      if (kind === 'await') await Promise.race([previous, pause(host, SLOW_US)]);
      for (const { key, value } of plan.appends) tx.put(key, `${(await tx.get(key)) ?? ''}${value} `);
      if (kind === 'throw') throw new Refusal(seen);
      return { ...seen, steps: [...seen.steps, ...plan.appends] };
    };
    const pending = this.history.invoke(`p${this.operations++}`, plan.appends);
    let seen: Seen;
    try {
      seen = await impatiently(host, (options) => host.client.transaction(work, options));
    } catch (error) {
      if (!(error instanceof Refusal)) return recordFailure(this.context, pending, error, plan.appends);
      seen = error.seen;
    }
    pending.ok(seen.steps);
    this.context.tally.acknowledged++;
    await Promise.all(seen.stamps.map((stamp) => this.checkStamp(host, stamp)));
  }

  /** Checks that a version or a timestamp names the value that was read with it. */
  private async checkStamp({ client }: ClientHost, { read, ts, is }: Seen['stamps'][number]): Promise<void> {
    const detail = `${read.key} was read as [${read.list.join()}] with the ${is} ${ts}`;
    try {
      const stored = ts === 0n ? undefined : await client.snapshot((past) => past.get(read.key), { at: ts });
      if (readOf(read.key, stored).list.join() !== read.list.join())
        this.misnamed.push({ name: 'no such state', detail, operations: [] });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }

  private async appendPlainly(host: ClientHost): Promise<void> {
    const step = this.nextAppend(0);
    const pending = this.history.invoke(`p${this.operations++}`, [step]);
    try {
      await host.client.kv.append(step.key, `${step.value} `);
      pending.ok([step]);
    } catch (error) {
      recordFailure(this.context, pending, error, [step]);
    }
  }

  private draw({ random }: ClientHost): Plan {
    const slots = new Set([1, 2].map(() => 1 + random.below(LIVE_KEYS - 1)));
    const quiet = random.below(4) === 0 ? this.live.slice(0, 1) : [];
    const appends = [...slots].map((slot) => this.nextAppend(slot));
    return {
      keys: [...appends.map(({ key }) => key), ...quiet],
      appends,
      way: WAYS_TO_READ[random.below(WAYS_TO_READ.length)] ?? 'get',
      later: LATER_RUNS[random.below(LATER_RUNS.length)] ?? 'append',
    };
  }

  private nextAppend(slot: number): Append {
    const key = this.live[slot] ?? '';
    const value = (this.lengths.get(key) ?? 0) + 1;
    this.lengths.set(key, value);
    if (value === APPENDS_PER_KEY) this.live[slot] = this.newKey();
    return { f: 'append', key, value };
  }

  private newKey(): string {
    const key = `crowd/{${this.lengths.size}}/list`;
    this.lengths.set(key, 0);
    return key;
  }
}

async function read(tx: Transaction, { keys, way }: Plan): Promise<Seen> {
  const stamps: Seen['stamps'][number][] = [];
  const readOne = async (key: string): Promise<Read> => {
    if (way === 'scan') return readOf(key, (await tx.entries({ prefix: key }).toArray())[0]?.value);
    if (way !== 'version') return readOf(key, await tx.get(key, { lock: way === 'lock' }));
    const entry = await tx.getEntry(key);
    const read = readOf(key, entry?.value);
    if (entry !== undefined) stamps.push({ read, ts: entry.version, is: way });
    return read;
  };
  const steps = await Promise.all(keys.map(readOne));
  if (way === 'timestamp') stamps.push(...steps.map((read) => ({ read, ts: tx.timestamp, is: way })));
  return { steps, stamps };
}

function readOf(key: string, text = ''): Read {
  return { f: 'read', key, list: text.split(' ').slice(0, -1).map(Number) };
}
