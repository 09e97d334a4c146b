import { MemoryStore } from '@synod/runtime/testing';
import * as fc from 'fast-check';
import type { Decision, TxnHandle, Work } from '@synod/two-phase-commit';
import { NaiveShard } from '../testing/naive-shard';
import { aborted, committed, handleOf } from '../testing/requests';
import { encodeCommand, type ShardCommand } from './commands';
import type { Value } from './rows/row-codec';
import type { ShardRowsReader } from './rows/shard-rows';
import { ShardStateMachine, type LockEvent, type ShardResult } from './shard-state-machine';

/** Replica of one shard for tests. Records all its lock events. */
class Replica {
  readonly events: LockEvent[] = [];
  readonly rows: ShardRowsReader;
  readonly machine: ShardStateMachine;

  constructor(
    shard: number,
    readonly store = new MemoryStore(),
  ) {
    this.machine = new ShardStateMachine(shard, (event) => this.events.push(event));
    this.machine.load(Buffer.of(2, 0, shard), store);
    this.rows = this.machine.rows;
  }

  apply(command: ShardCommand): ShardResult {
    const result = this.store.transaction((transaction) => this.machine.apply(transaction, encodeCommand(command)));
    this.machine.committed();
    return result;
  }
}

const work = (
  txn: TxnHandle,
  reads: Record<string, bigint>,
  writes: Record<string, string | undefined>,
  attempt = 1,
): Work<Value> => ({
  attempt: { txn, attempt, priority: 1n },
  reads: Object.entries(reads).map(([key, version]) => ({ key, version })),
  writes: Object.entries(writes).map(([key, value]) => ({
    key,
    value: value === undefined ? undefined : Buffer.from(value),
  })),
});

describe('the state of a shard', () => {
  const t = handleOf('t', 0);

  it('keeps the value under an intent until the decision, then shows it at the commit timestamp', async () => {
    const shard = new Replica(1);
    shard.apply({ kind: 'stamped-prepare', work: work(t, { r: 0n }, { a: 'x' }), prepTs: 10n });
    expect(await shard.rows.readAt(Buffer.from('a'), 99n)).toBeUndefined();
    expect(shard.rows.intent('a')).toEqual({ txn: t, attempt: 1, priority: 1n, prepTs: 10n });
    expect(shard.rows.sharedLocks('r')).toHaveLength(1);
    shard.apply({ kind: 'resolve', txn: t, outcome: committed(12n) });
    expect(await shard.rows.readAt(Buffer.from('a'), 11n)).toBeUndefined();
    expect(await shard.rows.readAt(Buffer.from('a'), 12n)).toEqual({ value: Buffer.from('x'), version: 12n });
    expect(shard.rows.intent('a')).toBeUndefined();
    expect(shard.rows.sharedLocks('r')).toEqual([]);
  });

  it('tells of locks taken and let go, after the store has them', async () => {
    const shard = new Replica(1);
    shard.apply({ kind: 'stamped-prepare', work: work(t, { r: 0n }, { a: 'x' }), prepTs: 10n });
    shard.apply({ kind: 'stamped-prepare', work: work(t, { r: 0n }, { a: 'x' }), prepTs: 11n });
    shard.apply({ kind: 'resolve', txn: t, outcome: aborted() });
    expect(shard.events).toEqual([
      { kind: 'prepared', lock: expect.objectContaining({ txn: t, prepTs: 10n }) as unknown },
      { kind: 'released', lock: shard.events[0]?.lock },
    ]);
    expect([...(await shard.rows.allPrepared())]).toEqual([]);
  });

  it('lists what is in doubt after a restart', async () => {
    const shard = new Replica(1);
    shard.apply({ kind: 'stamped-prepare', work: work(t, {}, { a: 'x' }), prepTs: 10n });
    expect([...(await shard.rows.allPrepared())].map(({ lock, exclusive }) => [lock.txn.id, exclusive])).toEqual([
      [t.id, ['a']],
    ]);
  });

  it('deletes by a version without a value, and remembers who voted', async () => {
    const shard = new Replica(0);
    shard.apply({ kind: 'commit-one-phase', work: work(t, {}, { a: 'x' }), commitTs: 5n });
    const u = handleOf('u', 0);
    shard.apply({ kind: 'stamped-prepare', work: work(u, { a: 5n }, { a: undefined }), prepTs: 7n });
    shard.apply({ kind: 'decide', txn: u, proposal: committed(8n), participants: [0, 3] });
    expect(await shard.rows.readAt(Buffer.from('a'), 8n)).toEqual({ value: undefined, version: 8n });
    expect(shard.rows.storedDecision(u)).toEqual({ record: committed(8n), participants: [0, 3] });
    expect(shard.rows.storedDecision(t)).toEqual({ record: committed(5n), participants: [0] });
    expect(
      (await shard.rows.page(Buffer.alloc(0), Buffer.from('z'), 7n, 9)).entries.map(({ value }) => value.toString()),
    ).toEqual(['x']);
    expect((await shard.rows.page(Buffer.alloc(0), Buffer.from('z'), 8n, 9)).entries).toEqual([]);
  });

  it('replays the commands of release 0.1, whose timestamps are not in order', () => {
    const { store, machine, rows } = new Replica(0);
    for (const [key, commitTs] of Object.entries({ a: 9n, b: 5n })) {
      const command = encodeCommand({
        kind: 'commit-one-phase',
        work: work(handleOf(key, 0), {}, { [key]: 'x' }),
        commitTs,
      });
      store.transaction((transaction) => machine.apply(transaction, command.fill(2, 0, 1)));
    }
    expect([rows.newestVersion('a'), rows.newestVersion('b')]).toEqual([9n, 5n]);
  });

  it('keeps shards apart in one store', async () => {
    const store = new MemoryStore();
    const key = Buffer.from('a');
    for (const shard of [1, 2]) {
      const command = {
        kind: 'commit-one-phase',
        work: work(handleOf('t', shard), {}, { a: `of ${shard}` }),
        commitTs: 5n,
      } as const;
      new Replica(shard, store).apply(command);
    }
    expect((await new Replica(1, store).rows.readAt(key, 9n))?.value?.toString()).toBe('of 1');
    expect((await new Replica(2, store).rows.readAt(key, 9n))?.value?.toString()).toBe('of 2');
    const page = await new Replica(1, store).rows.page(Buffer.alloc(0), undefined, 9n, 9);
    expect(page.entries).toHaveLength(1);
  });
});

/** One step of a random test schedule: an action of one transaction at one shard. */
interface Step {
  readonly action: 'prepare' | 'one-phase' | 'commit' | 'abort' | 'resolve' | 'drop';
  readonly txn: number;
  readonly shard: number;
  readonly stale: boolean;
}

const KEYS = ['a', 'ab', 'b', 'b\0', '\xff'];
const SHARDS = 2;
const steps = fc.array(
  fc.record<Step>({
    action: fc.constantFrom(
      'prepare',
      'prepare',
      'prepare',
      'one-phase',
      'commit',
      'commit',
      'abort',
      'resolve',
      'resolve',
      'drop',
    ),
    txn: fc.nat({ max: 4 }),
    shard: fc.nat({ max: SHARDS - 1 }),
    stale: fc.boolean(),
  }),
  { minLength: 1, maxLength: 60 },
);
const plans = fc.array(
  fc.record({
    reads: fc.uniqueArray(fc.constantFrom(...KEYS), { maxLength: 3 }),
    writes: fc.uniqueArray(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 3 }),
  }),
  { minLength: 5, maxLength: 5 },
);

/**
 * Test run that interleaves the steps of five transactions on two shards. Steps that a correct coordinator would never take are skipped.
 */
class Schedule {
  readonly replicas = [new Replica(0), new Replica(1)];
  readonly twins = [new NaiveShard(0), new NaiveShard(1)];
  private now = 0n;
  /** Current attempt of each transaction, with the yes votes that it has received. */
  private readonly running = Array.from({ length: 5 }, () => ({ attempt: 1, votes: new Map<number, bigint>() }));

  constructor(private readonly plan: readonly { reads: readonly string[]; writes: readonly string[] }[]) {}

  take({ action, txn, shard, stale }: Step): void {
    const state = this.running[txn] as (typeof this.running)[number];
    const handle = handleOf(`t${txn}`, txn % SHARDS);
    const [home, homeTwin] = this.at(handle.anchor);
    // Each attempt commits either in one phase or in two, never both.
    const onePhase = (txn + state.attempt) % 3 === 0;
    if (onePhase !== (action === 'one-phase') && (action === 'prepare' || action === 'one-phase')) return;
    switch (action) {
      case 'prepare': {
        const prepTs = ++this.now;
        const [replica, twin] = this.at(shard);
        // A delayed prepare message belongs to an earlier attempt.
        const attempt = stale && state.attempt > 2 ? state.attempt - 2 : state.attempt;
        const request = this.work(txn, shard, attempt);
        const result = replica.apply({ kind: 'stamped-prepare', work: request, prepTs });
        expect(textOf(result)).toBe(twin.prepare(request, prepTs));
        if (result.kind === 'prepared' && attempt === state.attempt) state.votes.set(shard, result.prepTs);
        return;
      }
      case 'one-phase': {
        const commitTs = ++this.now;
        const request = this.work(txn, handle.anchor, state.attempt);
        const result = home.apply({ kind: 'commit-one-phase', work: request, commitTs });
        expect(textOf(result)).toBe(homeTwin.onePhase(request, commitTs));
        return;
      }
      case 'drop': {
        const [replica, twin] = this.at(shard);
        const [start, end] = [KEYS[txn % 3] as string, 'c'];
        const upTo = stale ? this.now / 2n : this.now;
        const range = { start: Buffer.from(start), end: Buffer.from(end) };
        const result = replica.apply({ kind: 'drop-range', ...range, upTo, ts: ++this.now, epoch: 0 });
        const isApplied = twin.drop((key) => start <= key && key < end, upTo, this.now);
        // A drop that an earlier one covers needs no wait.
        if (result.kind !== 'range-dropped' || result.ts === this.now)
          expect(isApplied).toBe(result.kind === 'range-dropped');
        return;
      }
      case 'commit': {
        if (state.votes.size < SHARDS) return;
        const commitTs = [...state.votes.values()].reduce((a, b) => (a > b ? a : b));
        this.decide(handle, committed(commitTs, state.attempt));
        return;
      }
      case 'abort': {
        const record = this.decide(handle, aborted(state.attempt));
        if (record.state === 'aborted') Object.assign(state, { attempt: state.attempt + 1, votes: new Map() });
        return;
      }
      case 'resolve': {
        const record = home.rows.decision(handle);
        if (record.state === 'none') return;
        const [replica, twin] = this.at(shard);
        replica.apply({ kind: 'resolve', txn: handle, outcome: record });
        twin.resolve(handle, record);
      }
    }
  }

  /** Aborts all undecided transactions, and delivers every decision to every shard. */
  finish(): void {
    for (const txn of this.plan.keys()) {
      const handle = handleOf(`t${txn}`, txn % SHARDS);
      const outcome = this.decide(handle, aborted(99));
      this.replicas.forEach((replica) => replica.apply({ kind: 'resolve', txn: handle, outcome }));
      this.twins.forEach((twin) => twin.resolve(handle, outcome));
    }
  }

  async compare(): Promise<void> {
    for (const [shard, replica] of this.replicas.entries()) {
      const twin = this.twins[shard] as NaiveShard;
      for (const key of KEYS) {
        for (let ts = 0n; ts <= this.now; ts++) {
          const found = await replica.rows.readAt(Buffer.from(key, 'latin1'), ts);
          expect({ value: found?.value, version: found?.version ?? 0n }).toEqual(twin.readAt(key, ts));
        }
        expect(replica.rows.intent(key)?.prepTs).toBe(twin.intentOn(key));
      }
      const live = KEYS.filter((key) => twin.readAt(key, this.now).value !== undefined).sort();
      const scanned = (await replica.rows.page(Buffer.alloc(0), undefined, this.now, 99)).entries;
      expect(scanned.map(({ key }) => key.toString('latin1'))).toEqual(live);
    }
  }

  private decide(handle: TxnHandle, proposal: Decision): Decision {
    const [replica, twin] = this.at(handle.anchor);
    const participants = proposal.state === 'committed' ? [0, 1] : [];
    const result = replica.apply({ kind: 'decide', txn: handle, proposal, participants });
    const record = twin.decide(handle, proposal);
    expect(result).toEqual({ kind: 'record', record });
    return record;
  }

  private at(shard: number): [Replica, NaiveShard] {
    return [this.replicas[shard] as Replica, this.twins[shard] as NaiveShard];
  }

  private work(txn: number, shard: number, attempt: number): Work<Value> {
    const { reads, writes } = this.plan[txn] as (typeof this.plan)[number];
    const twin = this.twins[shard] as NaiveShard;
    return {
      attempt: { txn: handleOf(`t${txn}`, txn % SHARDS), attempt, priority: BigInt(txn) },
      reads: reads.map((key) => ({ key, version: twin.readAt(key, this.now).version })),
      writes: writes.map((key, n) => ({ key, value: n === 1 ? undefined : Buffer.from(`${txn}.${attempt}`) })),
    };
  }
}

function textOf(result: ShardResult): string {
  return result.kind === 'prepared' ? `prepared ${result.prepTs}` : result.kind;
}

it('answers and changes as its naive twin does, under random schedules with late and repeated messages', async () => {
  await fc.assert(
    fc.property(plans, steps, async (plan, schedule) => {
      const run = new Schedule(plan);
      for (const step of schedule) run.take(step);
      await run.compare();
      run.finish();
      await run.compare();
      expect(run.twins.every((twin) => twin.quiet)).toBe(true);
      for (const [shard, replica] of run.replicas.entries()) {
        expect([...(await replica.rows.allPrepared())]).toEqual([]);
        expect([...replica.store.range({ start: Buffer.of(2, 0, shard, 2), end: Buffer.of(2, 0, shard, 3) })]).toEqual(
          [],
        );
      }
    }),
    { numRuns: 150 },
  );
});
