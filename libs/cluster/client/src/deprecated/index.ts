// Released names of `@synod/client`. New code uses the client of `../client`, and servers use `@synod/routing`.
export { connect, type ConnectOptions, SynodClient } from './synod-client';
export { KeyValueClient, type ScanOptions } from './key-value-client';
export { bundleProgram, MapReduceClient, type ProgramBundle, runJob, type RunOptions } from './mapreduce-client';
export {
  type AttemptOutcome,
  type Bytes,
  type ClusterStatus,
  type Committed,
  type Condition,
  formatHandle,
  oneShot,
  type OneShot,
  type Operation,
  OutcomeUnknownError,
  parseHandle,
  type ScanPage,
  type ShardStatus,
  tlsMismatch,
  type Transaction,
  type TransactionOptions,
} from '@synod/routing';
export { KEY_BYTES_MAX, TRANSACTION_BYTES_MAX, TRANSACTION_KEYS_MAX, VALUE_BYTES_MAX } from '@synod/messages';
