// The simulator: a whole cluster in one process, on virtual time, from one seed.
export { World, type WorldOptions } from './world';
export type { Drain } from './driver';
export { calmBut, type DiskShape, type NetworkShape, type TimerShape, type WorldShape } from './shape';
export type { CrashKind, Incarnation } from './incarnation';
export { SimNode, type MakeHost, type NodeOptions, type NodePorts } from './sim-node';
export { ProcessGone, SeedFailure } from './failure';
export { Draws } from './draw';
export type { Direction, Network } from './network';
export { jsonProtocol } from './json-protocol';
export type { SimDisk } from './sim-disk';
export { SimFile } from './sim-file';
export { withSlowRanges } from './sim-point-store';
export type { SimStore } from './sim-store';
export type { ClockError, SimClock } from './sim-clock';

// Fault injection: plans drawn from a seed, and the nemesis that executes them.
export {
  LEADER,
  type CutForm,
  type FaultKind,
  type FaultPlan,
  type NemesisAction,
  type NodeClog,
  type Target,
} from './fault-plan';
export { drawFaultPlan, type PlanOptions } from './draw-plan';
export { Nemesis, type NemesisOptions } from './nemesis';

// Checkers: they decide from client histories alone whether a correct system could have given these answers. They
// import nothing of Synod.
export { History, historyLines, type Operation, type Outcome, type Pending } from './checkers/history';
export { verdictLines, verdictOf, worstOf, type Anomaly, type Verdict } from './checkers/verdict';
export { checkRegisters, type RegisterInput, type RegisterOperation, type RegisterOutput } from './checkers/register';
export { checkWitnessOrder, type Atomic, type AtomicOperation, type Put, type Sight } from './checkers/witness-order';
export { asAtomic } from './checkers/single-key';
export { checkListAppend } from './checkers/list-append';
export type { ListOperation, ListStep } from './checkers/list-history';
export { checkBank, type BankOperation } from './checkers/bank';
export { checkQueue, type EnqueueOperation, type QueueEnd } from './checkers/queue';
export { type AttemptedPut, checkWatchCopies, type ShownChange, WatchCopy } from './checkers/watch-copies';
export type { Multiplexed } from './connection';
export { withRanges } from './sim-point-store';
export { simulatedCompression } from './sim-compression';
