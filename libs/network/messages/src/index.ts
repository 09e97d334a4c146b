// Generated types of protos/, by package: `import type { storageV1, etcdserverpb } from '@synod/messages'`.
export type * from './gen/types';
export type { BidiStream, ClientStream, MessageShape, MethodShape, ServerStream, Unary } from './method-types';
// Encoding and decoding of messages.
export { CONVERSION, messageCodec, withEncoded, type MessageCodec } from './message-codec';
// Messages in JSON.
export { jsonCodecs, JsonError, type JsonCodec } from './json-codec';
// Service definitions for gRPC.
export {
  serviceDefinition,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceName,
} from './service-definition';
export { CLIENT_METHODS, type ClientService, PEER_SERVICES, ruleOfMethod } from './methods/client-methods';
export type { Audience, EtcdAccess, MethodLimits, MethodRule } from './methods/method-rule';
export { exceedsEntries } from './methods/list-entries';
// Descriptors of the .proto files, for reflection.
export { fileDescriptors, type FileDescriptor } from './file-descriptors';
export { expiryFromWire, recordToWire } from './wire';
export { fromWireByMember, responseCodec, toWireByKind, withTraceparent } from './exchange';
export { WireError } from './wire-error';
export { required } from './required';
export { integerFromWire, wireInt64 } from './wire-int64';
// Changes of single keys.
export {
  type BatchResult,
  type ConditionalWrite,
  type KeyMutation,
  type Mutation,
  MUTATION_OUTCOMES,
  type MutationBatch,
  addsData,
  checkedKeysOf,
  writesOf,
  mutationBytes,
  type MutationResult,
} from './mutation';
export { mutationFromWire } from './mutation-codec';
export {
  AMOUNTS_BYTES_MAX,
  checkIncrements,
  incrementBytes,
  type IncrementResult,
  type RecordIncrement,
} from './record-increment';
// Types and limits of transactions.
export { expires, type Expiry, type Footprint, type ReadRange, type ReadVersion, type Write } from './transaction';
export {
  BATCH_OPERATIONS_MAX,
  checkAttemptNumber,
  checkBatchLength,
  checkConditional,
  checkExpiry,
  checkHandle,
  checkHashedKey,
  checkInteger,
  checkKey,
  checkMutations,
  checkTimestamp,
  checkTransaction,
  checkTtl,
  checkValue,
  CONDITIONAL_BYTES_MAX,
  dependentsOf,
  KEY_BYTES_MAX,
  SCAN_ROWS_MAX,
  TIMESTAMP_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  TRANSACTION_RANGES_MAX,
  TTL_MS_MAX,
  EXPIRED_VISIBLE_MS,
  VALUE_BYTES_MAX,
} from './limits';
// Requests that services send to each other, and their codecs.
export type { Row } from './row';
export {
  checkAnswer,
  type DeclaredProtocol,
  type Message,
  type RequestDeclaration,
  type TouchedKeys,
} from './requests/declaration';
export {
  type AnswerTo,
  COORDINATOR_REQUESTS,
  declarationOf,
  type RequestOf,
  STORAGE_REQUESTS,
  valueBytesOf,
} from './requests/tables';
export type { NewestValue, StorageRequest, StorageResponse } from './storage';
export { SAFE_POINT_SHARD, type GcReport, type GcTarget } from './storage';
export type { ListRequest, ListResult } from './list';
export type { Change, ChangesRequest, ChangesResult, Notice, Subscription, WatchedKeys } from './watch';
export { checkWatchedKeys, noticeProtocol, watchedRange, withPacked } from './watch';
export { checkClaims, type Claim, CLAIM_LEASE_MS_MAX, type Claimant, type ClaimRequest } from './claim';
export { HOLD_MS_MAX, POLL_US, TAKE_COUNT_MAX } from './dispatch';
export { dispatchProtocol } from './dispatch-codec';
export type { Counted, Fence, MessageCounts, Offer, Offers, QueueRequest, QueueResponse, Take } from './dispatch';
export { addToCounter, counterError, type CounterFault } from './counter';
export { packRows, rowBounds } from './packed-rows';
export { isJobRowKey, jobRowKey } from './job-rows';
export {
  findNamespaces,
  isNamespacedKey,
  type KeyPrefix,
  Namespace,
  NAMESPACE_HEADER,
  NAMESPACE_MARKS,
  NAMESPACED_KEYS,
  namespaceNameOf,
  passesNamespaces,
  visibleParts,
} from './namespace';
export { growsNamespace, grownNamespace, rangesOfNamespace } from './namespace-growth';
export { jobRequestIdIn } from './job-request-id';
export { escapeName, queueNameOf, queuePrefix, QUEUES_PREFIX, unescapeName } from './queue-keys';
export {
  collectionOf,
  collectionPrefix,
  decodeDependents,
  definitionKeyOf,
  encodeDependents,
  isDefinitionKey,
  isOrderedKey,
  ORDERED_PREFIX,
  PROGRESS_MARK,
} from './ordered-keys';
export {
  type Epochs,
  ORDERED_SPAN,
  placeOfKey,
  placeOfSlot,
  slotsOf,
  type Span,
  spanHolds,
  spanOfCollection,
  spanOfRoot,
  spanOwns,
  isWithinOneTag,
} from './span';
export type { IssuedTimestamps, TimestampRequest, TimestampResponse } from './oracle';
export type { CoordinatorRequest, CoordinatorResponse } from './coordinator';
export { rowToWire, storageProtocol, type StorageProtocol } from './storage-codec';
export { oracleProtocol, type OracleProtocol } from './oracle-codec';
export { coordinatorProtocol, type CoordinatorProtocol } from './coordinator-codec';
export * as fastPeerMessage from './gen/fast/peer-message';
export { WireReader } from './wire-reader';
export { WireWriter } from './wire-writer';
export type { DisputedRow, DisputePage, RowHolder, RowVariant, Ruling, StoredRows } from './dispute';
export { confirms, type Lead, type ShardLead, type Attestation } from './attestation';
export { ALL_KEYS, cursorAfter, keyOfCursor, type ListOrder } from './ranges/cursor';
export { bounded, contains, rangeAfter, type ScanRange } from './ranges/scan-range';
export { workerSessionProtocol } from './worker-session';
export { decodeStatusDetails, encodeStatusDetails, type ErrorInfo } from './status-details';
export {
  FIRST_PART_BYTES_MAX,
  firstPartLength,
  keyNamespaceLength,
  subjectLength,
  type Subject,
  type SubjectKind,
  subjectOf,
} from './subject';
