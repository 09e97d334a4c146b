// Attempts: the orders that an executor runs, and its reports.
export { Executor, type ExecutorPorts } from './tasks/executor';
export type { ExecutorReport, Order, ProgramOrder, SplitOrder } from './tasks/orders';
// Port to the map outputs of other workers.
export type { FetchedPiece, ShuffleClient } from './shuffle/fetch-outputs';
// Ports to the store.
export type { SnapshotReader } from './input/snapshot-reader';
