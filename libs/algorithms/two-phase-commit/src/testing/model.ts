import { Coordinator, type CoordinatorInput, type Vote } from '../coordinator';
import { type Decision, outcomeOf } from '../decision';
import { isFinal, type PrepareOutcome, type Work } from '../participant';
import type { Key, ShardId, Timestamp, TxnHandle } from '../types';
import { MemoryShard } from './memory-shard';
import {
  type Attempt,
  type Client,
  type Plan,
  type Request,
  type Rule,
  type Scope,
  type Shard,
  shardOf,
  type State,
} from './model-state';

interface Step {
  readonly label: string;
  readonly take: () => State;
}

/** Description of a step, and the function that performs the step on a copy of the state. */
type Action = readonly [what: string, change: (state: State) => void];

/**
 * Model of two-phase commit. It runs the production coordinator and participant with simulated clients, network and shard leaders. Waiting
 * for locks is not modelled.
 */
export class Model {
  constructor(private readonly scope: Scope) {}

  start(): State {
    const { plans, leaderChanges = 0 } = this.scope;
    const length = Math.max(...plans.flatMap(participantsOf)) + 1;
    return {
      now: 0n,
      leaderChangesLeft: leaderChanges,
      shards: Array.from({ length }, (_, id) => ({ rows: new MemoryShard(id), highestTs: 0n, sessions: {} })),
      clients: plans.map(({ duplicates = 0 }, client) => ({
        client,
        attempt: 0,
        seen: [],
        phase: 'idle',
        ts: 0n,
        after: [],
        duplicatesLeft: duplicates,
      })),
      runs: [],
      requests: [],
    };
  }

  /** Returns all steps that are possible in a state. */
  steps(state: State): Step[] {
    const stepsOf = (of: Attempt, actions: Iterable<Action>): Step[] =>
      Array.from(actions, ([what, change]) => ({
        label: `${this.plan(of).name} ${what}`,
        take: () => {
          const next = { ...state };
          change(next);
          return next;
        },
      }));
    const steps = [
      ...state.clients.flatMap((client) => stepsOf(client, this.clientActions(state, client))),
      ...state.requests.flatMap((request) => stepsOf(request.of, this.requestActions(state, request))),
    ];
    // If nothing else can happen, the periodic sweep recovers every transaction.
    const suspects = state.clients.filter((client) => steps.length === 0 || this.plan(client).recovered === true);
    return [...steps, ...suspects.flatMap((client) => stepsOf(client, this.recoveryActions(state, client)))];
  }

  private *clientActions(state: State, client: Client): Iterable<Action> {
    if (client.phase === 'idle') yield ['begins', (next) => this.begin(next, client)];
    const key = this.plan(client).reads[client.seen.length];
    if (client.phase !== 'reading' || key === undefined || !this.readable(state, key, client.ts)) return;
    const version = shardAt(state, shardOf(key)).rows.versionAt(key, client.ts)?.commitTs ?? 0n;
    yield [`reads ${key}`, (next) => this.proceed(next, { ...client, seen: [...client.seen, { key, version }] })];
  }

  private begin(state: State, client: Client): void {
    const after = state.clients.filter(({ phase }) => phase === 'acknowledged').map((other) => other.client);
    this.proceed(state, { ...client, phase: 'reading', attempt: client.attempt + 1, ts: ++state.now, after });
  }

  private readable(state: State, key: Key, readTs: Timestamp): boolean {
    const latch = latchAt(state, shardOf(key));
    if (latch && this.plan(latch.of).writes.includes(key) && this.holds('readers-wait-for-latches')) return false;
    const intent = shardAt(state, shardOf(key)).rows.intent(key);
    return intent === undefined || intent.prepTs > readTs || !this.holds('readers-wait-for-intents');
  }

  /** Stores the progress of a client, and starts the commit after the last read. */
  private proceed(state: State, client: Client): void {
    const plan = this.plan(client);
    if (client.seen.length < plan.reads.length) return setClient(state, client);
    if (plan.writes.length === 0) return setClient(state, { ...client, phase: 'acknowledged' });
    setClient(state, { ...client, phase: 'committing', ts: 0n });
    const of = { client: client.client, attempt: client.attempt, seen: client.seen };
    if (plan.mutation === true)
      return send(state, { of, shard: handleOf(plan).anchor, body: { kind: 'mutate' }, sender: plan.name });
    for (let index = 0; index < (plan.coordinators ?? 1); index++) {
      const name = `${plan.name}/${of.attempt}/${index}`;
      state.runs = [...state.runs, { name, inputs: [] }];
      this.coordinate(state, { of, sender: name }, { kind: 'start' });
    }
  }

  /** Passes an input to a coordinator, and performs the effects. */
  private coordinate(state: State, { of, sender }: Pick<Request, 'of' | 'sender'>, input: CoordinatorInput): void {
    const run = state.runs.find(({ name }) => name === sender);
    if (run === undefined) return;
    const txn = handleOf(this.plan(of));
    const coordinator = new Coordinator({ txn, attempt: of.attempt, participants: participantsOf(this.plan(of)) }, 0);
    for (const earlier of run.inputs) coordinator.step(earlier);
    const effects = coordinator.step(input);
    const others = state.runs.filter((other) => other !== run);
    state.runs = [...others, { ...run, inputs: [...run.inputs, input] }];
    for (const body of effects) {
      if (body.kind === 'reply' && body.reply.kind === 'outcome') this.answer(state, of, body.reply.outcome);
      if (body.kind === 'reply' || body.kind === 'finished') state.runs = others;
      else send(state, { of, shard: body.kind === 'decide' ? txn.anchor : body.shard, body, sender });
    }
  }

  /** Passes an outcome to a client, unless the client already has an answer for the attempt. */
  private answer(state: State, of: Attempt, outcome: Decision): void {
    const client = state.clients[of.client] as Client;
    if (client.phase !== 'committing' || client.attempt !== of.attempt) return;
    if (outcome.state === 'committed')
      return setClient(state, { ...client, phase: 'acknowledged', ts: outcome.commitTs });
    const phase = of.attempt < (this.plan(of).attempts ?? 1) ? 'idle' : 'aborted';
    setClient(state, { ...client, phase, seen: [], after: [] });
  }

  private *requestActions(state: State, request: Request): Iterable<Action> {
    const { of, shard, body, stamp } = request;
    const action = (verb: string, change: Action[1]): Action => [
      `${body.kind} ${verb} at ${shard}`,
      (next) => {
        next.requests = next.requests.filter((other) => other !== request);
        change(next);
      },
    ];
    const client = state.clients[of.client] as Client;
    if (client.duplicatesLeft > 0 && stamp === undefined) {
      yield action('is duplicated', (next) => {
        setClient(next, { ...client, duplicatesLeft: client.duplicatesLeft - 1 });
        send(next, request, { ...request, sender: undefined });
      });
    }
    if (stamp !== undefined || (body.kind !== 'commit-one-phase' && body.kind !== 'mutate')) {
      yield action('is applied', (next) => this.apply(next, request));
    } else if (latchAt(state, shard) === undefined && !this.isLockedMutation(state, request)) {
      yield action('is stamped', (next) => send(next, { ...request, stamp: { ts: ++next.now, latched: true } }));
    }
    if (stamp?.latched === true && state.leaderChangesLeft > 0) {
      yield action('loses its leader', (next) => {
        next.leaderChangesLeft--;
        const kept = this.holds('proposed-in-its-term') ? undefined : { ...stamp, latched: false };
        send(next, { ...request, stamp: kept });
      });
    }
  }

  private isLockedMutation(state: State, { of, shard, body }: Request): boolean {
    const { rows } = shardAt(state, shard);
    const locked = (key: Key): boolean => rows.intent(key) !== undefined || rows.sharedLocks(key).length > 0;
    return body.kind === 'mutate' && this.plan(of).writes.some(locked);
  }

  /** Applies a request as the next entry in its shard's log. */
  private apply(state: State, request: Request): void {
    const { of, shard, body, stamp } = request;
    const { highestTs } = shardAt(state, shard);
    const stale = stamp !== undefined && stamp.ts <= highestTs && this.holds('shard-timestamps-increase');
    if (stale || this.isLockedMutation(state, request)) return send(state, { ...request, stamp: undefined });
    const ts =
      body.kind === 'resolve' && body.outcome.state === 'committed' ? body.outcome.commitTs : (stamp?.ts ?? 0n);
    const rows = writable(state, shard, ts);
    const txn = handleOf(this.plan(of));
    switch (body.kind) {
      case 'prepare':
        return this.vote(state, request, rows.prepare(this.work(rows, of), highestTs));
      case 'commit-one-phase':
        return this.vote(state, request, rows.commitOnePhase(this.work(rows, of), ts));
      case 'decide':
        return this.coordinate(state, request, { kind: 'decided', record: rows.decide(txn, body.proposal) });
      case 'resolve':
        return rows.resolve(txn, body.outcome);
      case 'mutate':
        return this.mutate(state, request, ts);
    }
  }

  private mutate(state: State, { of, shard: id, sender }: Request, ts: Timestamp): void {
    const shard = shardAt(state, id);
    const { name, writes } = this.plan(of);
    const stored = this.holds('one-effect-per-sequence') ? shard.sessions[of.client] : undefined;
    if (stored === undefined) {
      for (const key of writes) shard.rows.write(key, ts, name);
      state.shards = state.shards.with(id, { ...shard, sessions: { ...shard.sessions, [of.client]: ts } });
    }
    if (sender !== undefined) this.answer(state, of, { state: 'committed', attempt: 1, commitTs: stored ?? ts });
  }

  private vote(state: State, request: Request, outcome: PrepareOutcome): void {
    this.coordinate(state, request, { kind: 'voted', shard: request.shard, vote: this.voteOf(request, outcome) });
  }

  private voteOf({ body }: Request, outcome: PrepareOutcome): Vote {
    if (outcome.kind === 'decided') return outcome;
    if (outcome.kind === 'prepared') return { kind: 'yes', prepTs: outcome.prepTs };
    if (body.kind === 'prepare' && !this.holds('every-vote')) return { kind: 'yes', prepTs: 0n };
    return { kind: 'no', reason: '', final: isFinal(outcome.refusal) || !this.holds('unlogged-refusal-is-final') };
  }

  private work(rows: MemoryShard<string>, of: Attempt): Work<string> {
    const plan = this.plan(of);
    const seen = of.seen.filter(({ key }) => shardOf(key) === rows.id);
    const stale = seen.some(({ key, version }) => rows.newestVersion(key) !== version);
    return {
      attempt: { txn: handleOf(plan), attempt: of.attempt, priority: 0n },
      reads: this.holds(stale ? 'reads-are-validated' : 'reads-are-locked') ? seen : [],
      writes: plan.writes.filter((key) => shardOf(key) === rows.id).map((key) => ({ key, value: plan.name })),
    };
  }

  private *recoveryActions(state: State, of: Attempt): Iterable<Action> {
    const txn = handleOf(this.plan(of));
    const record = shardAt(state, txn.anchor).rows.decision(txn);
    for (const { rows } of state.shards) {
      const participation = rows.participation(txn);
      if (participation.phase !== 'prepared') continue;
      const abort = { state: 'aborted', attempt: participation.lock.attempt } as const;
      const outcome = this.holds('recovery-asks-the-record') ? record : abort;
      if (outcome.state === 'none' || outcomeOf(abort.attempt, outcome) === 'undecided') {
        yield ['is aborted by recovery', (next) => writable(next, txn.anchor, 0n).decide(txn, abort)];
        continue;
      }
      const body = { kind: 'resolve', shard: rows.id, outcome } as const;
      yield [`is recovered at ${rows.id}`, (next) => this.apply(next, { of, shard: rows.id, body, sender: undefined })];
    }
  }

  private plan({ client }: Attempt): Plan {
    return this.scope.plans[client] as Plan;
  }

  private holds(rule: Rule): boolean {
    return this.scope.without !== rule;
  }
}

function handleOf({ name, writes }: Plan): TxnHandle {
  return { id: name, anchor: shardOf(writes[0] ?? 'a') };
}

function participantsOf({ reads, writes }: Plan): ShardId[] {
  return [...new Set([...reads, ...writes].map(shardOf))];
}

function shardAt(state: State, id: ShardId): Shard {
  return state.shards[id] as Shard;
}

function latchAt(state: State, id: ShardId): Request | undefined {
  return state.requests.find(({ shard, stamp }) => shard === id && stamp?.latched === true);
}

/** Replaces a shard with a writable copy, and returns the copy's rows. Raises the copy's highest timestamp to at least `ts`. */
function writable(state: State, id: ShardId, ts: Timestamp): MemoryShard<string> {
  const { rows, highestTs, sessions } = shardAt(state, id);
  const copy = { rows: rows.clone(), highestTs: ts > highestTs ? ts : highestTs, sessions };
  state.shards = state.shards.with(id, copy);
  return copy.rows;
}

function setClient(state: State, client: Client): void {
  state.clients = state.clients.with(client.client, client);
}

function send(state: State, ...requests: Request[]): void {
  state.requests = [...state.requests, ...requests];
}
