import type { StorageRequest, StorageResponse } from '@synod/messages';
import type { Clock, Probes } from '@synod/runtime';
import {
  type PrepareOutcome,
  type Refusal,
  type TxnAttempt,
  txnName,
  validate,
  waitOrDie,
  type Work,
} from '@synod/two-phase-commit';
import { keyText, printableKey } from '../state/key-text';
import type { Value } from '../state/row-codec';
import type { ShardStateMachine } from '../state/shard-state-machine';
import type { LockWaits } from './lock-waits';
import type { ShardHostOptions } from './options';
import type { Recovery } from './recovery';
import type { Sequencer } from './sequencer';

type Prepare = StorageRequest & { kind: 'prepare' | 'commit-one-phase' };

/** Handles phase 1 of transactions on the shard's leader. The state machine validates each attempt; the leader waits for locks. */
export class ShardPrepares {
  constructor(
    private readonly state: ShardStateMachine,
    private readonly sequencer: Sequencer,
    private readonly waits: LockWaits,
    private readonly recovery: Recovery,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /**
   * Prepares a transaction at this shard, or commits it in one phase.
   * @throws {SynodError} `not-leader`, `overloaded` or `unavailable` if the request had no effect; `outcome-unknown` if it may take effect
   */
  async prepare(request: Prepare): Promise<StorageResponse> {
    const work = workOf(request);
    const giveUpUs = this.ports.clock.monotonicUs() + this.options.lockWaitUs;
    for (;;) {
      const outcome = this.outcomeIfLocked(work) ?? (await this.propose(request.kind, work));
      const again = outcome.kind === 'refused' && (await this.overcome(outcome.refusal, work.attempt, giveUpUs));
      if (!again) return responseTo(outcome);
    }
  }

  /** Answers without a log entry if one of the keys is already locked. Returns undefined otherwise. */
  private outcomeIfLocked(work: Work<Value>): PrepareOutcome | undefined {
    const { locks, rows } = this.state;
    const locked =
      work.writes.some(({ key }) => locks.blocksWrite(key) !== undefined) ||
      work.reads.some(({ key }) => locks.intent(key) !== undefined);
    return locked ? validate(rows, work) : undefined;
  }

  private async propose(kind: Prepare['kind'], work: Work<Value>): Promise<PrepareOutcome> {
    const result = await this.sequencer.submit({
      keys: work.writes.map(({ key }) => key),
      timestampCount: 1,
      bytes: bytesOf(work),
      stamp: (ts) => (kind === 'prepare' ? { kind, work, prepTs: ts } : { kind, work, commitTs: ts }),
    });
    if (result.kind === 'prepared' || result.kind === 'decided' || result.kind === 'refused') return result;
    throw new Error(`a ${kind} was answered as ${result.kind}`);
  }

  /**
   * Tries to remove the cause of a refusal. An attempt waits for the locks of younger transactions only (wait-die).
   * @returns whether the attempt should be tried again
   */
  private async overcome(refusal: Refusal, attempt: TxnAttempt, giveUpUs: number): Promise<boolean> {
    if (refusal.kind === 'earlier-attempt') return this.recovery.supersede(refusal.earlier);
    if (refusal.kind !== 'locked') return false;
    const { clock, probes } = this.ports;
    const dies = waitOrDie(attempt, refusal.holder) === 'die';
    if (dies || clock.monotonicUs() >= giveUpUs) {
      probes.sometimes(dies ? 'younger-died' : 'older-waited-in-vain');
      return false;
    }
    probes.sometimes('older-waited');
    await this.waits.wait(refusal.key, refusal.holder, attempt);
    return true;
  }
}

function bytesOf({ reads, writes }: Work<Value>): number {
  const read = reads.reduce((sum, { key }) => sum + key.length, 0);
  return writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), read);
}

function workOf({ attempt, reads, writes }: Prepare): Work<Value> {
  return {
    attempt,
    reads: reads.map(({ key, version }) => ({ key: keyText(key), version })),
    writes: writes.map(({ key, value }) => ({ key: keyText(key), value })),
  };
}

function responseTo(outcome: PrepareOutcome): StorageResponse {
  switch (outcome.kind) {
    case 'prepared':
      return { kind: 'prepared', prepTs: outcome.prepTs };
    case 'decided':
      return { kind: 'record', record: outcome.record };
    case 'refused':
      return { kind: 'conflict', reason: reasonOf(outcome.refusal) };
  }
}

function reasonOf(refusal: Refusal): string {
  switch (refusal.kind) {
    case 'changed':
      return `key ${printableKey(refusal.key)} has changed since it was read`;
    case 'locked':
      return `key ${printableKey(refusal.key)} is held by transaction ${txnName(refusal.holder.txn)}`;
    case 'earlier-attempt':
      return `attempt ${refusal.earlier.attempt} of this transaction is still in doubt`;
    case 'stale-attempt':
      return `attempt ${refusal.attempt} of this transaction came before`;
  }
}
