import type { Epochs, Footprint } from '@synod/messages';
import type { ShardRouter } from '@synod/routing';
import { type Call, SynodError } from '@synod/runtime';
import type { Decision, DecisionRecord, TxnAttempt } from '@synod/two-phase-commit';
import type { AttemptOutcome } from './committer';

/**
 * Commits an attempt without a coordinator. All keys of the attempt must belong to its anchor shard, which stores the decision record.
 * @throws {SynodError} `outcome-unknown` if the attempt may commit; any other error kind means that it had no effect
 */
export async function commitAtAnchor(
  router: ShardRouter,
  attempt: TxnAttempt,
  footprint: Footprint & Epochs,
  call: Call,
): Promise<AttemptOutcome> {
  const shard = attempt.txn.anchor;
  const request = { kind: 'commit-one-phase', shard, attempt, alone: true, afterTs: 0n, ...footprint } as const;
  const answer = await router.send(request, { call });
  if (answer.kind !== 'conflict') return outcomeOf(decisionIn(answer), 'recovery aborted the transaction');
  const proposal = { state: 'aborted', attempt: attempt.attempt } as const;
  if (answer.final) return outcomeOf(proposal, answer.reason, answer.key);
  // Invariant `unlogged-refusal-is-final`: a delayed copy of the request could still commit, so the abort needs a record.
  try {
    const decided = await router.send({ kind: 'decide', shard, txn: attempt.txn, proposal }, { call });
    return outcomeOf(decisionIn(decided), answer.reason, answer.key);
  } catch (error) {
    throw error instanceof SynodError ? new SynodError('outcome-unknown', error.message, { cause: error }) : error;
  }
}

function decisionIn({ record }: { readonly record: DecisionRecord }): Decision {
  if (record.state !== 'none') return record;
  throw new SynodError('outcome-unknown', 'the anchor shard has decided nothing');
}

function outcomeOf(outcome: Decision, abortReason: string, key?: Buffer): AttemptOutcome {
  const conflict = outcome.state === 'aborted';
  return { outcome, conflict, reason: conflict ? abortReason : '', ...(conflict && key && { key }) };
}
