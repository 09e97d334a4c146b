import {
  isBulkWrite,
  isRefusedAlone,
  namespaceNameOf,
  checkHashedKey,
  incrementBytes,
  type IncrementResult,
  type Mutation,
  mutationBytes,
  type MutationResult,
  type NewestValue,
  type RecordIncrement,
  VALUE_BYTES_MAX,
} from '@synod/messages';
import { type Call, type Delivery, originOfBatch, orWithin, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import { type Batch, type BatchKind, type Deferred, ShardBatcher } from '../pipeline/batch/shard-batcher';
import type { ShardRouter } from '../pipeline/shard-router';
import { shardOfMutation } from '../pipeline/divide/footprint-parts';
import { isSuccessor, withoutOrphans } from './successors';
import type { VersionedValue } from './versioned-value';
import type { TimestampClient } from '../timestamp-client';

/** Result of a mutation, with the timestamp at which the shard ran it. */
export interface Mutated extends Omit<MutationResult, 'outcome'> {
  /** `spread` means that a conditional write has not run, because its keys lie on several shards. See `SpreadWrites`. */
  readonly outcome: MutationResult['outcome'] | 'spread';
  readonly ts: Timestamp;
}

/** Result of the increment of a record, with the timestamp at which the shard ran it. */
export interface Incremented extends IncrementResult {
  readonly ts: Timestamp;
}

interface Session {
  readonly id: Timestamp;
  /** Sequence number of the last batch sent. */
  sequence: number;
}

const SPREAD = { result: { outcome: 'spread', number: 0, ts: 0n } } as const;
const ORPHAN: Mutated = { outcome: 'mismatch', number: 0, ts: 0n };
const SEQUENCE_MAX = 0xffff_ffff;
/** Number of session ids that one request to the oracle fetches. Each further batch in flight would otherwise cost a round trip. */
const SESSION_IDS = 256;
/** Time limits for calls that have none. */
export const GET_TIMEOUT_US = 10_000_000;
export const MUTATE_TIMEOUT_US = 30_000_000;

/** Sends single-key operations straight to the leaders of their shards, without a transaction coordinator. */
export class DirectClient {
  private readonly gets: ShardBatcher<Buffer, VersionedValue>;
  private readonly mutations: ShardBatcher<Mutation, Mutated>;
  /** A node may delay its answers to bulk writes, so they have queues of their own. */
  private readonly bulkWrites: ShardBatcher<Mutation, Mutated>;
  private readonly increments: ShardBatcher<RecordIncrement, Incremented>;
  /** Sessions that have no batch in flight, by shard. */
  private readonly idleSessions = new Map<ShardId, Session[]>();
  /** Timestamps that no session has as its id yet. */
  private spareIds = { first: 0n, count: 0 };

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'tracer' | 'onWrites'>,
    private readonly router: ShardRouter,
    private readonly timestamps: TimestampClient,
  ) {
    this.gets = new ShardBatcher(ports, router, { send: (batch) => this.sendGets(batch) });
    const mutations: BatchKind<Mutation, Mutated> = {
      send: (batch) => (batch.operations.some(isSuccessor) ? this.sendChains(batch) : this.sendMutations(batch)),
      place: (mutation) => shardOfMutation(router.routing.map, mutation) ?? SPREAD,
      isRefusedAlone,
    };
    this.mutations = new ShardBatcher(ports, router, mutations);
    this.bulkWrites = new ShardBatcher(ports, router, mutations);
    this.increments = new ShardBatcher<RecordIncrement, Incremented>(ports, router, {
      send: (batch) => this.sendIncrements(batch),
      isRefusedAlone: ({ key }, { namespace }) => namespace === undefined || namespaceNameOf(key) === namespace,
    });
  }

  /** Returns the newest value of a key. The caller must have validated the key. */
  get(key: Buffer, call = UNLIMITED): Promise<VersionedValue> {
    return this.gets.run(key, key, key.length, orWithin(call, this.ports.clock, GET_TIMEOUT_US));
  }

  /**
   * Runs a mutation at most once, even if the request must be repeated. The caller must have validated the mutation.
   * @returns a result whose outcome is `written`, `mismatch` or `spread`
   * @throws {SynodError} `outcome-unknown` if the mutation may have taken effect; any other error kind means that it had no effect
   */
  async mutate(mutation: Mutation, given = UNLIMITED): Promise<Mutated> {
    const call = orWithin(given, this.ports.clock, MUTATE_TIMEOUT_US);
    // The shard would reject the whole batch.
    if (mutation.kind !== 'conditional') checkHashedKey(mutation.key, 'the key');
    this.ports.onWrites?.(mutation.kind === 'conditional' ? mutation.writes : [mutation]);
    const batcher = isBulkWrite(mutation) ? this.bulkWrites : this.mutations;
    const result = await batcher.run(mutation.key, mutation, mutationBytes(mutation), call);
    if (result.outcome === 'written' || result.outcome === 'mismatch' || result.outcome === 'spread') return result;
    const name = JSON.stringify(mutation.key.toString());
    throw new SynodError('failed-precondition', `the value of ${name} ${reasonOf(mutation, result)}; it is unchanged`);
  }

  /**
   * Runs the increment of a record at most once, as `mutate` does. The caller must have validated it.
   * @returns a result whose outcome is `written` or `declined`
   */
  increment(increment: RecordIncrement, given = UNLIMITED): Promise<Incremented> {
    const call = orWithin(given, this.ports.clock, MUTATE_TIMEOUT_US);
    this.ports.onWrites?.([increment]);
    return this.increments.run(increment.key, increment, incrementBytes(increment), call);
  }

  private async sendGets(batch: Batch<Buffer>): Promise<readonly NewestValue[]> {
    const { shard, operations: keys, wait } = batch;
    return (await this.router.send({ kind: 'get', shard, keys, wait }, batch)).values;
  }

  private sendMutations(batch: Batch<Mutation>): Promise<(Mutated | 'locked')[]> {
    const { shard, operations: mutations, wait } = batch;
    return this.inSession(
      batch,
      (session, sequence) => this.router.send({ kind: 'mutate', shard, session, sequence, mutations, wait }, batch),
      ({ outcome, number, deadline }, ts) => {
        if (outcome === 'locked') return outcome;
        return deadline === undefined ? { outcome, number, ts } : { outcome, number, ts, deadline };
      },
    );
  }

  private async sendChains(batch: Batch<Mutation>): Promise<(Mutated | Deferred)[]> {
    const operations = withoutOrphans(batch.operations);
    const results = operations.length === 0 ? [] : await this.sendMutations(narrowed(batch, operations));
    let sent = 0;
    return batch.operations.map((mutation) => (mutation === operations[sent] ? (results[sent++] ?? 'again') : ORPHAN));
  }

  private sendIncrements(batch: Batch<RecordIncrement>): Promise<(Incremented | 'locked')[]> {
    const { shard, operations: increments, wait } = batch;
    return this.inSession(
      batch,
      (session, sequence) => this.router.send({ kind: 'increment', shard, session, sequence, increments, wait }, batch),
      // The repeat goes with the batches that wait at the shard, so that it runs after the write that came between.
      ({ outcome, value }, ts) => (outcome === 'retry' ? 'locked' : { outcome, value, ts }),
    );
  }

  /** Sends a batch as the next one of an idle session, and converts each result with its timestamp. */
  private async inSession<Answered, Result>(
    { shard, call, delivery }: Batch<unknown>,
    send: (
      session: Timestamp,
      sequence: number,
    ) => Promise<{ readonly firstTs: Timestamp; readonly results: readonly Answered[] }>,
    convert: (result: Answered, ts: Timestamp) => Result,
  ): Promise<Result[]> {
    const idle = this.idleSessionsOf(shard);
    const session = idle.pop() ?? { id: await this.newSessionId(call, delivery), sequence: 0 };
    const sequence = ++session.sequence;
    try {
      const answer = await send(session.id, sequence);
      if (session.sequence < SEQUENCE_MAX) idle.push(session);
      return answer.results.map((result, index) => convert(result, answer.firstTs + BigInt(index)));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // The batcher may send the same mutations again at once, and must not have to wait for a new session.
      const wasRefused = error.kind === 'unavailable' || error.kind === 'overloaded';
      if (wasRefused && session.sequence < SEQUENCE_MAX) idle.push(session);
      if (error.kind !== 'failed-precondition' || error.details.reason === 'namespace-dropping') throw error;
      // The session has expired. No copy of the batch ran, or the router would have reported an unknown outcome. So the batcher may send
      // the mutations again, in a new session.
      idle.length = this.spareIds.count = 0;
      return [];
    }
  }

  private async newSessionId(call: Call, delivery: Delivery): Promise<Timestamp> {
    if (this.spareIds.count === 0) {
      delivery.obstacle = 'nothing was sent, because the client waited for a timestamp from the consensus leader';
      this.spareIds = { first: await this.timestamps.nextFor(call, SESSION_IDS), count: SESSION_IDS };
      delivery.obstacle = undefined;
    }
    this.spareIds.count--;
    return this.spareIds.first++;
  }

  private idleSessionsOf(shard: ShardId): Session[] {
    const idle = this.idleSessions.get(shard) ?? [];
    this.idleSessions.set(shard, idle);
    return idle;
  }
}

/** Returns a batch with only some of its operations, and their origins. */
function narrowed(batch: Batch<Mutation>, operations: readonly Mutation[]): Batch<Mutation> {
  const origins = batch.call.origin?.split('\n') ?? [];
  if (origins.length <= 1) return { ...batch, operations };
  const origin = originOfBatch(operations.map((operation) => origins[batch.operations.indexOf(operation)]));
  return { ...batch, operations, call: { ...batch.call, origin } };
}

function reasonOf({ kind }: Mutation, { outcome }: Mutated): string {
  if (outcome === 'not-an-integer') return 'is not a decimal integer';
  return kind === 'append' ? `would exceed ${VALUE_BYTES_MAX} bytes` : `would exceed ±${Number.MAX_SAFE_INTEGER}`;
}
