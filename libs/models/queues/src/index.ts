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

// Data and results of messages.
export { isTagged, jsonOfPayload, jsonOfValue, payloadOfJson, payloadOfValue, valueOfPayload } from './payload';

// Transitions of a message.
export * as transitions from './messages/transitions';
export { dueTime, type Failure, type Lease, leaseOf, type StartTime, type Waiting } from './messages/transitions';
export { decodePlace, encodePlace, knownPlace, type Place } from './messages/places';
export type { Step, Steps, Stored } from './messages/steps';
