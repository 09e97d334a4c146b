import {
  addsData,
  checkHashedKey,
  type Mutation,
  mutationBytes,
  type MutationResult,
  type NewestValue,
  VALUE_BYTES_MAX,
} from '@synod/messages';
import { type Call, orWithin, SynodError, UNLIMITED, waitFor } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import type { Routing } from '../routing/routing';
import { type Batch, ShardBatcher } from '../pipeline/batch/shard-batcher';
import type { ShardRouter } from '../pipeline/shard-router';
import { divide } from '../pipeline/divide/footprint-parts';
import type { VersionedValue } from './versioned-value';
import type { TimestampClient } from '../timestamp-client';

/** Result of a mutation, with the timestamp at which the shard ran it. */
export interface Mutated extends MutationResult {
  readonly ts: Timestamp;
}

interface Session {
  readonly id: Timestamp;
  /** Sequence number of the last batch sent. */
  sequence: number;
}

const SEQUENCE_MAX = 0xffff_ffff;
/** Number of session ids that one request to the oracle fetches. Each further batch in flight would otherwise cost a round trip. */
const SESSION_IDS = 256;
/** Time limits for calls that have none. */
export const GET_TIMEOUT_US = 10_000_000;
const MUTATE_TIMEOUT_US = 30_000_000;

/** Sends single-key operations straight to the leaders of their shards, without a transaction coordinator. */
export class DirectClient {
  private readonly gets: ShardBatcher<Buffer, VersionedValue>;
  private readonly mutations: ShardBatcher<Mutation, Mutated>;
  /** Sessions that have no batch in flight, by shard. */
  private readonly idleSessions = new Map<ShardId, Session[]>();
  /** Timestamps that no session has as its id yet. */
  private spareIds = { first: 0n, count: 0 };

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'tracer' | 'onWrites'>,
    private readonly routing: Routing,
    private readonly router: ShardRouter,
    private readonly timestamps: TimestampClient,
  ) {
    this.gets = new ShardBatcher(ports, routing, router, (batch) => this.sendGets(batch));
    this.mutations = new ShardBatcher<Mutation, Mutated>(
      ports,
      routing,
      router,
      (batch) => this.sendMutations(batch),
      addsData,
      (mutation) => this.isSpread(mutation),
    );
  }

  /** Returns the newest value of a key. The caller must have validated the key. */
  get(key: Buffer, call = UNLIMITED): Promise<VersionedValue> {
    return this.gets.run(key, key, key.length, orWithin(call, this.ports.clock, GET_TIMEOUT_US));
  }

  /** Reports whether the keys of a conditional write lie on several shards. `mutate` then fails with `wrong-shard`. */
  isSpread(mutation: Mutation): boolean {
    const { routing } = this;
    if (mutation.kind !== 'conditional' || routing.cluster === undefined || !routing.map.hasSplits) return false;
    const parts = divide(routing.map, { reads: mutation.checks, ranges: [], writes: mutation.writes });
    return parts.size > 1 || !parts.has(routing.shardOf(mutation.key));
  }

  /**
   * Runs a mutation at most once, even if the request must be repeated. The caller must have validated the mutation.
   * @returns a result whose outcome is `written` or `mismatch`
   * @throws {SynodError} `outcome-unknown` if the mutation may have taken effect; any other error kind means that it had no effect
   */
  async mutate(mutation: Mutation, given = UNLIMITED): Promise<Mutated> {
    const call = orWithin(given, this.ports.clock, MUTATE_TIMEOUT_US);
    // The shard would reject the whole batch.
    if (mutation.kind !== 'conditional') checkHashedKey(mutation.key, 'the key');
    if (mutation.kind === 'renew') await this.router.require('key-deadlines', 'a renewal', { call });
    if (mutation.ttlMs !== undefined && !this.routing.store.supports('time-to-live')) await this.checkUpgraded(call);
    this.ports.onWrites?.(mutation.kind === 'conditional' ? mutation.writes : [mutation]);
    const result = await this.mutations.run(mutation.key, mutation, mutationBytes(mutation), call);
    if (result.outcome === 'written' || result.outcome === 'mismatch') return result;
    const name = JSON.stringify(mutation.key.toString());
    throw new SynodError('failed-precondition', `the value of ${name} ${reasonOf(mutation, result)}; it is unchanged`);
  }

  /**
   * Throws unless the cluster upgrade is finalized. Writes with a TTL need this check, because a node of the previous release would ignore
   * the TTL and keep the key forever.
   */
  private async checkUpgraded(call: Call): Promise<void> {
    await this.router.ready({ call });
    if (await waitFor(this.ports, call, this.routing.store.readSupports('time-to-live'), 'the version of the store'))
      return;
    throw new SynodError(
      'failed-precondition',
      'a time to live needs a finished upgrade; run "synod upgrade finalize"',
    );
  }

  private async sendGets({
    shard,
    operations: keys,
    wait,
    call,
    delivery,
  }: Batch<Buffer>): Promise<readonly NewestValue[]> {
    const answer = await this.router.request(shard, { kind: 'get', shard, keys, wait }, { call, delivery });
    if (answer.kind === 'got') return answer.values;
    throw new SynodError('corrupt', `shard ${shard} answered a get with ${answer.kind}`);
  }

  private async sendMutations(batch: Batch<Mutation>): Promise<(Mutated | 'locked')[]> {
    const { shard, operations: mutations, wait, call, delivery } = batch;
    const idle = this.idleSessionsOf(shard);
    const session = idle.pop() ?? { id: await this.newSessionId(call), sequence: 0 };
    const request = {
      kind: 'mutate',
      shard,
      session: session.id,
      sequence: ++session.sequence,
      mutations,
      wait,
    } as const;
    try {
      const answer = await this.router.request(shard, request, { call, delivery });
      if (answer.kind !== 'mutated')
        throw new SynodError('outcome-unknown', `shard ${shard} answered with ${answer.kind}`);
      if (session.sequence < SEQUENCE_MAX) idle.push(session);
      return answer.results.map(({ outcome, number }, index) =>
        outcome === 'locked' ? outcome : { outcome, number, ts: answer.firstTs + BigInt(index) },
      );
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // The batcher may send the same mutations again at once, and must not have to wait for a new session.
      const wasRefused = error.kind === 'unavailable' || error.kind === 'overloaded';
      if (wasRefused && session.sequence < SEQUENCE_MAX) idle.push(session);
      if (error.kind !== 'failed-precondition') throw error;
      // The session has expired. No copy of the batch ran, or the router would have reported an unknown outcome. So the batcher may send
      // the mutations again, in a new session.
      idle.length = this.spareIds.count = 0;
      return [];
    }
  }

  private async newSessionId(call: Call): Promise<Timestamp> {
    if (this.spareIds.count === 0)
      this.spareIds = { first: await this.timestamps.nextFor(call, SESSION_IDS), count: SESSION_IDS };
    this.spareIds.count--;
    return this.spareIds.first++;
  }

  private idleSessionsOf(shard: ShardId): Session[] {
    const idle = this.idleSessions.get(shard) ?? [];
    this.idleSessions.set(shard, idle);
    return idle;
  }
}

function reasonOf({ kind }: Mutation, { outcome }: MutationResult): string {
  if (outcome === 'not-an-integer') return 'is not a decimal integer';
  return kind === 'append' ? `would exceed ${VALUE_BYTES_MAX} bytes` : `would exceed ±${Number.MAX_SAFE_INTEGER}`;
}
