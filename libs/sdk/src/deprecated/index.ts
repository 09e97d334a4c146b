// Released names of `@synod/client`. New code uses the client of `../client`, and servers use `@synod/store-client`.
export { connect, type ConnectOptions, SynodClient, type TransactionOptions } from './synod-client';
export { KeyValueClient, type ScanOptions } from './key-value-client';
export { bundleProgram, MapReduceClient, type ProgramBundle, runJob, type RunOptions } from './mapreduce-client';
export { type Bytes, tlsMismatch } from '@synod/routing';
export {
  type AttemptOutcome,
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
  type Transaction,
} from '@synod/store-client';
export { KEY_BYTES_MAX, TRANSACTION_BYTES_MAX, TRANSACTION_KEYS_MAX, VALUE_BYTES_MAX } from '@synod/messages';
