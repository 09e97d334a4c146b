import { isDeepStrictEqual } from 'node:util';
import { SynodError } from '@synod/runtime';
import { type CallOptions, type Collection, gte, recordType } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application, Outcome } from '../sdk/application';
import type { Workload } from '../workload/workload';

export interface Counter {
  readonly id: number;
  /** Sum of the marks of all writes. Each write of a record has its own power of two. */
  readonly marks: bigint;
  /** Stock, which conditions keep from falling below 0. */
  readonly left: number;
  readonly seat: number;
}

export interface Attempt {
  /** Connection of an attempt that is a transaction, and so may share a commit. */
  connection?: object;
  readonly amounts: Omit<Counter, 'id'>;
  readonly startUs: number;
  end?: { readonly us: number; readonly outcome: Outcome<Counter> };
}

/** Attempts on one record by their marks, and the states that a watch has reported. */
interface History {
  readonly attempts: Map<bigint, Attempt>;
  readonly states: Counter[];
}

const DECLARATION = {
  schema: recordType<Counter>(),
  key: ['id'],
  indexes: { bySeat: { fields: ['seat'], unique: true } },
} as const;
type Counters = Collection<Counter, typeof DECLARATION.key, typeof DECLARATION.indexes>;

const IDS = [0, 1, 2];
/** Number of the first clients, which mostly increment. The others update, and so form chains and groups. */
const INCREMENTERS = 10;
const EXPIRING_ID = 1;
const DAY_MS = 86_400_000;

export const INCREMENT_STATES = ['increment-repeated', 'increment-sold-out', 'increment-met-unique-value'];

/** Increments of a few records, beside updates, transactions and builds of an index. */
export class CounterUsers implements Workload<Application> {
  readonly name = 'counters';
  readonly clients = INCREMENTERS + 3;
  private readonly handles = new Map<Application, Counters>();
  private readonly histories: readonly History[] = IDS.map(() => ({ attempts: new Map(), states: [] }));
  private finalStates: (Counter | undefined)[] = [];
  /** Version of the last declaration. Each is higher, so that it brings the dropped indexes back. */
  private version = 0;

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
  ) {}

  /** Whether the watch has reported the final states. */
  get hasCaughtUp(): boolean {
    return this.histories.every(({ states }, id) =>
      states.some((state) => isDeepStrictEqual(state, this.finalStates[id])),
    );
  }

  async prepare(app: Application): Promise<void> {
    for (const each of this.apps()) this.handles.set(each, await each.synod.collection(this.name, DECLARATION));
    const counters = this.handles.get(app) as Counters;
    const watch = counters.watch();
    const follow = async (): Promise<void> => {
      for await (const { changes } of watch)
        for (const { key, record } of changes) this.histories[key.id]?.states.push(record as Counter);
    };
    follow().catch((error: unknown) => this.world.fail(error));
    await watch.ready;
    await counters.insertMany(IDS.map((id) => ({ id, marks: 0n, left: 1, seat: id })));
    await counters.update({ id: EXPIRING_ID }, {}, { ttlMs: DAY_MS });
  }

  async step(app: Application, client: number): Promise<void> {
    if (client === 0) return this.rebuildIndex(app);
    if (client >= INCREMENTERS) return this.updateInBurst(app);
    const id = (): number => app.random.below(2) * app.random.below(IDS.length);
    await Promise.all(Array.from({ length: 1 + app.random.below(4) }, () => this.write(app, id(), 'any')));
  }

  async finish(app: Application): Promise<void> {
    const counters = this.handles.get(app) as Counters;
    this.finalStates = await counters.getMany(IDS.map((id) => ({ id })));
    if ((await counters.getEntry({ id: EXPIRING_ID }))?.expiresAt === undefined)
      throw new Broken('invariant', 'increment-keeps-the-deadline', 'a counter no longer expires');
    await checkIndexes(counters);
  }

  check(): [] {
    for (const history of this.histories) checkHistory(history);
    return [];
  }

  /** Updates one record several times, or moves the index entries of all records. */
  private async updateInBurst(app: Application): Promise<void> {
    const id = app.random.below(IDS.length + 1);
    if (id === IDS.length) await Promise.all(IDS.map((each) => this.write(app, each, 'move')));
    else await Promise.all(Array.from({ length: 2 + app.random.below(5) }, () => this.write(app, id, 'update')));
  }

  private async write(app: Application, id: number, way: 'any' | 'update' | 'move'): Promise<void> {
    const { random, synod } = app;
    const { world } = this;
    const counters = this.handles.get(app) as Counters;
    const key = { id };
    const { attempts } = this.histories[key.id] as History;
    const amounts = {
      marks: 1n << BigInt(attempts.size),
      left: random.below(5) < 3 ? -1 : 1,
      seat: [1, -1][random.below(way === 'move' ? 2 : 12)] ?? 0,
    };
    const guard = amounts.left < 0 ? { if: { left: gte(1) } } : {};
    const attempt: Attempt = { amounts, startUs: world.now };
    attempts.set(amounts.marks, attempt);
    const rivals: ((options: CallOptions) => Promise<Counter>)[] = [
      (options) => counters.update(key, (counter) => sumOf(counter, attempt), { ...options, ...guard }),
      // The key of `kv` makes this a commit in two phases.
      (options) =>
        synod.transaction((tx) => {
          attempt.connection = synod;
          tx.increment('orders');
          return counters.in(tx).increment(key, amounts, guard);
        }, options),
    ];
    const outcome = await app.call(
      rivals[way === 'any' ? random.below(16) : 0] ??
        ((options) => counters.increment(key, amounts, { ...options, ...guard })),
    );
    attempt.end = { us: world.now, outcome };
    if (isSoldOut(outcome)) world.probes.sometimes('increment-sold-out');
    if (outcome.kind !== 'no') return;
    if (outcome.error.kind === 'already-exists') world.probes.sometimes('increment-met-unique-value');
    if (['invalid-argument', 'not-found', 'corrupt'].includes(outcome.error.kind)) throw outcome.error;
  }

  private async rebuildIndex(app: Application): Promise<void> {
    try {
      await app.sleep(app.random.below(4_000_000));
      const declaration = { ...DECLARATION, indexes: { byLeft: ['left'] }, version: ++this.version } as const;
      const counters = await app.synod.collection(this.name, declaration);
      await app.sleep(app.random.below(1_000_000));
      await checkIndexes(counters);
      await counters.dropIndex('byLeft');
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'invalid-argument') throw error;
    }
  }
}

/** State of a record, and the attempt that has made it. The first state has none. */
interface Step {
  readonly state: Counter;
  readonly attempt?: Attempt;
}

/** @throws {Broken} unless the states and the outcomes fit one order of the attempts */
export function checkHistory(history: History): void {
  const order = orderOf(history);
  for (const attempt of history.attempts.values()) checkOutcome(attempt, order);
}

/** Checks that each new state adds exactly one attempt, and none twice. */
function orderOf({ attempts, states }: History): Step[] {
  const order: Step[] = [{ state: states[0] as Counter }];
  const all = states.flatMap((state, at) => [...statesWithin(states[at - 1] ?? state, state, attempts), state]);
  for (const state of all) {
    const before = (order.at(-1) as Step).state;
    // The build of an index writes an expiring record again.
    if (isDeepStrictEqual(before, state)) continue;
    const attempt = attempts.get(state.marks - before.marks);
    if (
      attempt === undefined ||
      (before.marks & attempt.amounts.marks) !== 0n ||
      !isDeepStrictEqual(sumOf(before, attempt), state)
    )
      throw new Broken(
        'history',
        'incremented-once',
        `state ${order.length} of counter ${state.id} loses or repeats a write`,
      );
    if (state.left < 0) throw new Broken('history', 'condition-holds', `counter ${state.id} has ${state.left} left`);
    order.push({ state, attempt });
  }
  return order;
}

/**
 * Returns the states between two stored ones, if transactions of one connection have shared that commit. Their results give their order.
 */
function statesWithin(before: Counter, after: Counter, attempts: History['attempts']): Counter[] {
  const has = ({ marks }: Counter, { amounts }: Attempt): boolean => (marks & amounts.marks) !== 0n;
  const members = [...attempts.values()].filter((attempt) => has(after, attempt) && !has(before, attempt));
  if (members.some(({ connection }) => connection === undefined || connection !== members[0]?.connection)) return [];
  const results = members.flatMap(({ end }) => (end?.outcome.kind === 'yes' ? [end.outcome.value] : []));
  const followers = (attempt: Attempt): number => results.filter((result) => has(result, attempt)).length;
  // Without results any order will do in which the stock lasts.
  members.sort((a, b) => followers(b) - followers(a) || b.amounts.left - a.amounts.left);
  let state = before;
  return members.slice(0, -1).map((attempt) => (state = sumOf(state, attempt)));
}

function checkOutcome(attempt: Attempt, order: readonly Step[]): void {
  const { startUs, end } = attempt;
  if (end === undefined || end.outcome.kind === 'unknown') return;
  const { outcome } = end;
  const state = order.find((step) => step.attempt === attempt)?.state;
  if (!isDeepStrictEqual(state, outcome.kind === 'yes' ? outcome.value : undefined))
    throw new Broken('history', 'outcome-is-true', `the write at ${startUs} us got a wrong ${outcome.kind}`);
  if (!isSoldOut(outcome)) return;
  const first = order.findLastIndex(
    ({ attempt: other }) => other === undefined || (other.end?.outcome.kind === 'yes' && other.end.us < startUs),
  );
  if (!order.slice(first).some((step) => step.state.left === 0 && (step.attempt?.startUs ?? 0) <= end.us))
    throw new Broken(
      'history',
      'refusal-is-true',
      `the write at ${startUs} us was refused, although its condition held`,
    );
}

function isSoldOut(outcome: Outcome<Counter>): boolean {
  return outcome.kind === 'no' && outcome.error.message.endsWith('does not match the condition');
}

function sumOf({ id, marks, left, seat }: Counter, { amounts }: Attempt): Counter {
  return { id, marks: marks + amounts.marks, left: left + amounts.left, seat: seat + amounts.seat };
}

async function checkIndexes(counters: Pick<Counters, 'check'>): Promise<void> {
  const [problem] = (await counters.check()).problems;
  if (problem !== undefined) throw new Broken('invariant', 'index-equals-records', problem);
}
