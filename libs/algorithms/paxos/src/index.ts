// Basic types: ballots, instances and replica ids.
export { NO_BALLOT, compareBallots, formatBallot, type Ballot, type Instance, type ReplicaId } from './ballot';
export type { ChosenEntry, Envelope, Message, ReleasedLeases, Value, Vote } from './messages';
export { NO_OP, commandBytes, valueBytes } from './value';
export { valueWithin } from './packed-value';
export { fencingBallotOf } from './fencing';
export {
  afterJoint,
  changeIn,
  hasQuorum,
  initialConfiguration,
  isJoint,
  mayFollow,
  newVoters,
  oldVoters,
  voters,
  type Configuration,
  type ConfiguredMember,
} from './configuration';
export type { ReplicaRecord } from './records';
// State machine of one replica.
export { Replica } from './replica';
export { survivingEntries, type SurvivingEntry } from './disaster-recovery';
export { type Messaging, DEFAULT_LIMITS, type LeaseTerms, type ReplicaLimits, type ReplicaOptions } from './options';
export { leaseTerms } from './leader-lease';
export type { Delivery, Effects, Input, Settled } from './effects';
export { NO_EFFECTS } from './outbox';
export { RARE_STATES, type RareState } from './rare-states';
