import { isDeepStrictEqual } from 'node:util';
import { mutationBytes, type StorageRequest, type StorageResponse } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { type Clock, type Probes, SynodError } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { ShardClaims } from '../gate/shard-claims';
import type { ShardCommand } from '../../state/commands';
import { keyText } from '../../state/rows/key-text';
import type { SessionRefusal } from '../../state/rows/sessions';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { LockWaits } from '../gate/lock-waits';
import type { ShardHostOptions } from '../options';
import type { Sequencer } from '../pipeline/sequencer';

type Mutate = StorageRequest & { kind: 'mutate' };

/** Handles batches of mutations on the shard's leader. The state machine decides every outcome. */
export class ShardMutations {
  /** Lifetime of an idle session, in timestamp units. */
  private readonly retention: Timestamp;
  /** Batches in progress, by session. */
  private readonly running = new Map<Timestamp, { request: Mutate; response: Promise<StorageResponse> }>();

  constructor(
    private readonly state: ShardStateMachine,
    private readonly sequencer: Sequencer,
    private readonly waits: LockWaits,
    private readonly claims: ShardClaims,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {
    this.retention = BigInt(options.sessionRetentionMs) << LOGICAL_BITS;
  }

  /**
   * Runs a batch of mutations.
   * @throws {SynodError} `outcome-unknown` if the batch may take effect; `failed-precondition` if its session has expired
   */
  mutate(request: Mutate): Promise<StorageResponse> {
    const earlier = this.running.get(request.session);
    // Clients repeat a slow batch. Logging every copy would be safe, but would add work to a disk that is already too slow.
    if (earlier !== undefined)
      return isDeepStrictEqual(earlier.request, request) ? earlier.response : this.waitAndRun(request);
    const response = this.waitAndRun(request);
    const forget = (): boolean => this.running.delete(request.session);
    response.then(forget, forget);
    this.running.set(request.session, { request, response });
    return response;
  }

  private waitAndRun(request: Mutate): Promise<StorageResponse> {
    const keys = request.mutations.map(({ key }) => keyText(key));
    if (!request.wait) return this.run(request, keys);
    return this.claims.betweenTurns(keys, () => this.afterLocks(keys, () => this.run(request, keys)));
  }

  /** Waits until the keys are unlocked or the time limit passes, then runs `write`. */
  async afterLocks<T>(keys: readonly Key[], write: () => Promise<T>): Promise<T> {
    // Transactions that begin from now on are younger than this batch, and cannot lock its keys first.
    const place = { keys, priority: this.state.highestTs };
    this.waits.queues.enter(place);
    try {
      await this.waitForLocks(keys);
      return await write();
    } finally {
      this.waits.queues.leave(place);
    }
  }

  private async run(request: Mutate, keys: readonly Key[]): Promise<StorageResponse> {
    const { mutations } = request;
    const result = await this.sequencer.submit({
      keys,
      timestampCount: mutations.length,
      bytes: mutations.reduce((sum, mutation) => sum + mutationBytes(mutation), 0),
      stamp: (firstTs) => this.commandOf(request, keys, firstTs),
    });
    if (result.kind === 'mutated') return result;
    if (result.kind !== 'session-refused') throw new Error(`a mutate was answered as ${result.kind}`);
    this.ports.probes.sometimes(`session-${result.refusal}`);
    throw errorOf(result.refusal, request);
  }

  private commandOf(batch: Mutate, keys: readonly Key[], firstTs: Timestamp): ShardCommand {
    // A session from the future would still look new after the shard has forgotten it.
    if (batch.session >= firstTs) {
      throw new SynodError('invalid-argument', `session is ${batch.session}: the oracle has only reached ${firstTs}`);
    }
    // The refusal must be logged: a repeat of the batch has to get the same answer. A later claim leads to a snapshot above `firstTs`.
    const claimed = this.claims.among(keys);
    return { kind: 'mutate', batch, firstTs, sessionFloor: firstTs - this.retention, claimed };
  }

  /** Waits a limited time for transactions to release these keys. A mutation holds no locks, so its wait cannot cause a deadlock. */
  private async waitForLocks(keys: readonly Key[]): Promise<void> {
    const { clock, probes } = this.ports;
    const { locks } = this.state;
    const giveUpUs = clock.monotonicUs() + this.options.lockWaitUs;
    for (const key of keys) {
      for (let lock = locks.blocksWrite(key); lock !== undefined; lock = locks.blocksWrite(key)) {
        this.state.dispute?.checkKeys([key]);
        if (clock.monotonicUs() >= giveUpUs) return;
        probes.sometimes('mutation-waited');
        await this.waits.wait(lock);
      }
    }
  }
}

function errorOf(refusal: SessionRefusal, { shard, session, sequence }: Mutate): SynodError {
  switch (refusal) {
    case 'expired':
      return new SynodError('failed-precondition', `session ${session} has expired at shard ${shard}; open a new one`);
    case 'superseded':
      return new SynodError('outcome-unknown', `sequence is ${sequence}: session ${session} has sent a later batch`);
    case 'other-content':
      return new SynodError(
        'invalid-argument',
        `sequence is ${sequence}: session ${session} has already used this number for other mutations`,
      );
    case 'table-full':
      return new SynodError('overloaded', `shard ${shard} has too many sessions; back off, and reuse connections`);
  }
}
