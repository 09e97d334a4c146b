import { checkAttemptNumber, checkHandle, checkTimestamp } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { type Decision, type Timestamp, type TxnHandle, txnName } from '@synod/two-phase-commit';
import { outcomeExpired } from '../../leader/gc/gc-requests';
import type { RequestHost } from '../../leader/shard-host';
import type { ShardRows } from '../../state/rows/shard-rows';
import type { ShardRequest } from '../declaration';
import { checkAnchor } from './checks';

/**
 * Margin (one second) by which a commit timestamp may exceed the shard's highest timestamp and still be trusted. A commit timestamp beyond
 * this margin is checked against the oracle.
 */
const TRUSTED_TS_LEAD = 1_000n << LOGICAL_BITS;

export const decide: ShardRequest<'decide'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: 'urgent',
  forUser(request, permit) {
    permit.checkOwnTxn(request.txn);
    return request;
  },
  validate({ txn, proposal }, host) {
    checkHandle(txn);
    checkAnchor(host, txn);
    checkAttemptNumber(proposal.attempt, 'proposal.attempt');
    if (proposal.state === 'committed')
      throw new SynodError(
        'invalid-argument',
        'proposal is a commit: only the anchor shard commits; upgrade the coordinator',
      );
  },
  async run({ gc, leadership }, { txn, proposal }) {
    if (gc.mayBeFromFuture(txn)) await gc.checkNotFromFuture(txn);
    leadership.current();
    const result = await leadership.propose({ kind: 'decide', txn, proposal, participants: [] });
    if (result.kind === 'collected') throw outcomeExpired(txn);
    if (result.kind !== 'record') throw new Error(`a decide was answered as ${result.kind}`);
    return result;
  },
};

export const status: ShardRequest<'status'> = {
  callers: ['txn-coordinator', 'storage-shard'],
  cost: 'urgent',
  validate({ txn }, host) {
    checkHandle(txn);
    checkAnchor(host, txn);
  },
  async run(host, { txn }) {
    await host.leadership.barrier();
    const record = host.rows.read({ txn }, ({ rows }) => rows.decision(txn));
    if (host.stateMachine.isCollected(txn)) throw outcomeExpired(txn);
    return { kind: 'record', record };
  },
};

export const resolve: ShardRequest<'resolve'> = {
  // A shard believes the outcome and the commit timestamp in a resolve.
  callers: ['txn-coordinator'],
  cost: 'urgent',
  validate({ txn, outcome }) {
    checkHandle(txn);
    checkAttemptNumber(outcome.attempt, 'outcome.attempt');
  },
  async run(host, { shard, txn, outcome }) {
    const { stateMachine: state, gc, resolves, gate } = host;
    host.leadership.current();
    host.recovery.outcomeArrived(txn);
    if (host.rows.read({ txn }, ({ rows }) => alreadyEnded(rows, txn, outcome))) return { kind: 'resolved' };
    if (gc.mayBeFromFuture(txn)) await gc.checkNotFromFuture(txn);
    if (outcome.state === 'committed') {
      checkTimestamp(outcome.commitTs, 'outcome.commitTs');
      if (outcome.commitTs > state.highestTs + TRUSTED_TS_LEAD) await checkIssued(host, outcome.commitTs);
    }
    const resolved = resolves.resolve(txn, outcome);
    const { lock, exclusive: written = [] } = state.locks.prepared(txn) ?? {};
    if (!gate.waits.isEmpty || host.parts.watches.awaitsAny(written)) resolves.flush();
    // The next transaction takes its snapshot while the outcome is logged.
    if (lock !== undefined && lock.attempt <= outcome.attempt) gate.claims.ended(lock);
    if ((await resolved).kind === 'resolved') return { kind: 'resolved' };
    throw new SynodError(
      'invalid-argument',
      `outcome is ${outcome.state}: transaction ${txnName(txn)} has ended differently at shard ${shard}`,
    );
  },
};

/**
 * Rejects a commit timestamp that is ahead of the timestamp oracle. A shard's timestamps must increase, so a commit in the future would
 * block all writes until the oracle caught up.
 */
async function checkIssued({ parts }: RequestHost, commitTs: Timestamp): Promise<void> {
  const now = await parts.timestamps.next(1);
  if (commitTs > now)
    throw new SynodError('invalid-argument', `outcome.commitTs is ${commitTs}: the oracle has only reached ${now}`);
}

/** Reports whether this shard has already recorded the given transaction outcome. If so, no new log entry is needed. */
function alreadyEnded(rows: ShardRows, txn: TxnHandle, outcome: Decision): boolean {
  const state = rows.participation(txn);
  if (state.phase === 'prepared') return false;
  const known = state.phase === 'working' ? rows.decision(txn) : { ...state, state: state.phase };
  return known.state === outcome.state && known.attempt >= outcome.attempt;
}
