// Basic types: timestamps, keys, shards and transactions.
export {
  covers,
  sameTxn,
  txnName,
  type Key,
  type ShardId,
  type Span,
  type Timestamp,
  type TxnAttempt,
  type TxnHandle,
  type TxnId,
} from './types';
export { beganBefore, beginTsOf, datedTxnId } from './txn-id';
// Decision record at the anchor shard.
export {
  UNDECIDED,
  compareAndSet,
  outcomeOf,
  sameDecision,
  type Decision,
  type DecisionRecord,
  type AttemptOutcome,
} from './decision';
// Participant: its state, and the rules that change it.
export { WORKING, type Change, type Lock, type ParticipantState, type ShardView } from './shard-view';
export {
  commitOnePhase,
  contradicts,
  decide,
  isFinal,
  ANY_VERSION,
  passesLiveCheck,
  validate,
  prepare,
  resolve,
  type PrepareOutcome,
  type Read,
  type Refusal,
  type Transition,
  type Work,
} from './participant';
export { isOlder, waitOrDie } from './wait-die';
export { recover, type RecoveryStep } from './recovery';
// Coordinator of one commit attempt.
export {
  Coordinator,
  type CommitAttempt,
  type CoordinatorEffect,
  type CoordinatorInput,
  type Reply,
  type Vote,
} from './coordinator';
