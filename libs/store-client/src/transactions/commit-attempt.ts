import type { Epochs, Footprint } from '@synod/messages';
import { divide, type ShardRouter } from '@synod/routing';
import { type Call, SynodError } from '@synod/runtime';
import type { Decision, DecisionRecord, TxnAttempt } from '@synod/two-phase-commit';
import type { AttemptOutcome } from './committer';
import { OutcomeUnknownError } from './outcome-unknown-error';
import type { SharedParts } from './parts';

/** Default time limit for asking for an outcome. */
export const SETTLE_US = 30_000_000;

/**
 * Commits an attempt, at its anchor or through a coordinator.
 * @param caller its `settling` is called if the answer is lost, and returns the limits for asking for the outcome
 * @throws {OutcomeUnknownError} if the outcome cannot be found in time; any other `SynodError` means that nothing was written
 */
export async function commitAttempt(
  { router, committer, ports }: Pick<SharedParts, 'router' | 'committer' | 'ports'>,
  attempt: TxnAttempt,
  footprint: Footprint,
  call: Call,
  caller: { settling(): Call },
): Promise<AttemptOutcome> {
  try {
    const parts = divide(router.routing.map, footprint);
    const atAnchor = parts.size === 1 ? parts.get(attempt.txn.anchor) : undefined;
    if (atAnchor !== undefined) return await commitAtAnchor(router, attempt, atAnchor, call);
    return await committer.commit(attempt, footprint, call);
  } catch (error) {
    // Invariant `unknown-is-never-reported-as-aborted`: if the transaction may have committed, ask for its outcome instead of running it
    // again.
    if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;
    ports.log.debug('the answer to a commit was lost; asking for its outcome', { txn: attempt.txn.id });
    return await committer.outcome(attempt.txn, attempt.attempt, caller.settling()).catch((failure: unknown) => {
      throw failure instanceof SynodError ? new OutcomeUnknownError(attempt.txn, attempt.attempt, error) : failure;
    });
  }
}

/**
 * Commits an attempt without a coordinator. All keys of the attempt must belong to its anchor shard, which stores the decision record.
 * @throws {SynodError} `outcome-unknown` if the attempt may commit; any other error kind means that it had no effect
 */
async function commitAtAnchor(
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
