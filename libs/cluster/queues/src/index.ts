// Keys and values of a queue in the store.
export {
  decodeRow,
  encodeRow,
  groupTag,
  idTag,
  INLINE_BYTES_MAX,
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

// Hand-out of messages.
export { Dispatchers } from './dispatchers';
export type { Budget } from './window';
export { DispatchClient } from './dispatch-client';
