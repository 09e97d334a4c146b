// Keys and values of a queue in the store.
export {
  decodeRow,
  encodeRow,
  groupTag,
  idTag,
  isInline,
  parseRecord,
  QUEUE_BYTES_MAX,
  QueueKeys,
  type Row,
  SCHEDULES_PREFIX,
  timeIn,
} from './layout';
export {
  decodeSettings,
  encodeSettings,
  type Limits,
  RATE_MAX,
  RATE_PERIOD_MS_MAX,
  restricts,
  type Settings,
} from './settings';
export { BARE_COUNTS, findQueues, type FoundQueue, queueOf, readPage } from './pages';

// Transitions of a message, and their commit.
export * as transitions from './messages/transitions';
export { dueTime, type Failure, type Lease, leaseOf, type StartTime, type Waiting } from './messages/transitions';
export { decodePlace, encodePlace, knownPlace, type Place } from './messages/places';
export type { Steps } from './messages/steps';
export { Executor, perform, planOf } from './messages/executor';

// Hand-out of messages.
export { Dispatchers } from './dispatchers';
export type { Budget } from './window';
export { DispatchClient } from './dispatch-client';
