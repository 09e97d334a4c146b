import { isDeepStrictEqual } from 'node:util';
import {
  checkedKeysOf,
  isOrderedKey,
  type Mutation,
  type MutationBatch,
  mutationBytes,
  type RequestOf,
  type AnswerTo,
  writesOf,
} from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { type Probes, SynodError } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import { beforeStaleRead } from '../../state/apply/mutate';
import type { ShardCommand } from '../../state/commands';
import { keyText } from '../../state/rows/key-text';
import type { SessionRefusal } from '../../state/rows/sessions';
import { hasSplit } from '../../state/splits/ownership';
import type { ShardHostOptions } from '../options';
import type { KeyExpiry } from './key-expiry';

type Mutate = RequestOf<'mutate'>;

/** Handles batches of mutations on the shard's leader. The state machine decides every outcome. */
export class ShardMutations {
  /** Lifetime of an idle session, in timestamp units. */
  private readonly retention: Timestamp;
  /** Batches in progress, by session. */
  private readonly running = new Map<Timestamp, { request: Mutate; response: Promise<AnswerTo<'mutate'>> }>();

  constructor(
    private readonly expiry: KeyExpiry,
    private readonly gate: Gate,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly probes: Probes },
  ) {
    this.retention = BigInt(options.sessionRetentionMs) << LOGICAL_BITS;
  }

  /**
   * Runs a batch of mutations.
   * @throws {SynodError} `outcome-unknown` if the batch may take effect; `failed-precondition` if its session has expired
   */
  mutate(request: Mutate): Promise<AnswerTo<'mutate'>> {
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

  private waitAndRun(request: Mutate): Promise<AnswerTo<'mutate'>> {
    const mutations = beforeStaleRead(request.mutations);
    // The answer then has fewer results, and the client sends the other mutations again.
    if (mutations !== request.mutations) return this.waitAndRun({ ...request, mutations });
    const keys = new WrittenKeys(request.mutations);
    if (!request.wait) return this.run(request, keys);
    const due = this.dueRecords(request, this.expiry.due.estimate());
    if (due.length === 0) return this.runAfterLocks(request, [...keys]);
    // The deletion may be a transaction, which would yield to this write if the write had its place in the lock queue already.
    return this.expiry.awaitDeletion(due, this.options.lockWaitUs).then(() => this.runAfterLocks(request, [...keys]));
  }

  private runAfterLocks(request: Mutate, keys: readonly Key[]): Promise<AnswerTo<'mutate'>> {
    const checked = checkedKeysOf(request.mutations).map(keyText);
    return this.gate.afterClaimsAndLocks(keys, async () => {
      await this.gate.awaitIntents(checked, this.gate.newestIntentTs(checked));
      return this.run(request, keys);
    });
  }

  private async run(request: Mutate, keys: Iterable<Key>): Promise<AnswerTo<'mutate'>> {
    const { mutations } = request;
    let bytes = 0;
    for (const mutation of mutations) bytes += mutationBytes(mutation);
    const result = await this.expiry.submitAfterDeletion(this.expiringKeys(mutations), {
      keys,
      timestampCount: mutations.length,
      bytes,
      stamp: (firstTs) => this.commandOf(request, keys, firstTs),
    });
    if (result.kind === 'mutated') return result;
    if (result.kind === 'moved') throw hasSplit(request.shard);
    if (result.kind !== 'session-refused') throw new Error(`a mutate was answered as ${result.kind}`);
    this.ports.probes.sometimes(`session-${result.refusal}`);
    throw sessionError(result.refusal, request);
  }

  /** Returns the keys of `kv` that have a deadline, and on whose values the mutations depend. */
  private expiringKeys(mutations: readonly Mutation[]): Buffer[] {
    const keys = checkedKeysOf(mutations);
    for (const { kind, key } of mutations) if (kind !== 'put' && kind !== 'conditional') keys.push(key);
    return keys.filter((key) => !isOrderedKey(key) && this.expiry.due.isExpiring(key));
  }

  /** Returns the expired records whose versions a batch checks. */
  private dueRecords({ mutations }: MutationBatch, ts: Timestamp): Buffer[] {
    if (!this.expiry.due.mayHaveAny(ts)) return [];
    return checkedKeysOf(mutations).filter((key) => isOrderedKey(key) && this.expiry.due.has(key, ts));
  }

  /** Returns the command for a batch that writes `keys`. */
  commandOf(batch: MutationBatch, keys: Iterable<Key>, firstTs: Timestamp): ShardCommand {
    // A session from the future would still look new after the shard has removed it.
    if (batch.session >= firstTs) {
      throw new SynodError('invalid-argument', `session is ${batch.session}: the oracle has only reached ${firstTs}`);
    }
    // The refusal must be logged: a repeat of the batch has to get the same answer. A later claim leads to a snapshot above `firstTs`.
    let claimed = this.gate.claims.among(keys);
    const due = this.dueRecords(batch, firstTs);
    if (due.length > 0) {
      // The entries of a record may be locked or lie on other shards, so a command before this one could fail to delete the record.
      this.expiry.startDeletion(due);
      claimed = [...(claimed ?? []), ...due.map(keyText)];
    }
    return { kind: 'mutate', batch, firstTs, sessionExpiryTs: firstTs - this.retention, claimed };
  }
}

/** Keys that a batch writes. Most batches meet neither a read nor a claim, so the keys become strings on demand. */
class WrittenKeys implements Iterable<Key> {
  constructor(private readonly mutations: readonly Mutation[]) {}

  [Symbol.iterator](): Iterator<Key> {
    return writesOf(this.mutations)
      .map(({ key }) => keyText(key))
      .values();
  }
}

export function sessionError(
  refusal: SessionRefusal,
  { shard, session, sequence }: Mutate | RequestOf<'increment'>,
): SynodError {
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
