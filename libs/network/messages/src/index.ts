// Generated types of protos/, by package: `import type { storageV1, etcdserverpb } from '@synod/messages'`.
export type * from './gen/types';
export type { BidiStream, ClientStream, MessageShape, MethodShape, ServerStream, Unary } from './protobuf/method-types';
// Encoding and decoding of messages.
export { CONVERSION, messageCodec, withEncoded, type MessageCodec } from './protobuf/message-codec';
// Messages in JSON.
export { jsonCodecs, JsonError, type JsonCodec } from './protobuf/json-codec';
// Service definitions for gRPC.
export {
  serviceDefinition,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceName,
} from './protobuf/service-definition';
export { CLIENT_METHODS, type ClientService, PEER_SERVICES, ruleOfMethod } from './methods/client-methods';
export type { Audience, EtcdAccess, MethodLimits, MethodRule } from './methods/method-rule';
export { exceedsEntries } from './methods/list-entries';
// Descriptors of the .proto files, for reflection.
export { fileDescriptors, type FileDescriptor } from './protobuf/file-descriptors';
export { expiryFromWire, recordToWire } from './protocols/wire';
export { fromWireByMember, responseCodec, toWireByKind, withTraceparent } from './protocols/exchange';
export { WireError } from './protobuf/wire-error';
export { required } from './protobuf/required';
export { integerFromWire, wireInt64 } from './protobuf/wire-int64';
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
  isBulkWrite,
  writesOf,
  mutationBytes,
  type MutationResult,
} from './rows/mutation';
export { mutationFromWire } from './protocols/mutation-codec';
export {
  AMOUNTS_BYTES_MAX,
  checkIncrements,
  incrementBytes,
  type IncrementResult,
  type RecordIncrement,
} from './storage/record-increment';
// Types and limits of transactions.
export { expires, type Expiry, type Footprint, type ReadRange, type ReadVersion, type Write } from './rows/transaction';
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
  hasSurplusRows,
  KEY_BYTES_MAX,
  ROW_BYTES_MIN,
  SCAN_ROWS_MAX,
  TIMESTAMP_MAX,
  tooManyRows,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  TRANSACTION_RANGES_MAX,
  TRANSACTION_ROWS_MAX,
  TTL_MS_MAX,
  EXPIRED_VISIBLE_MS,
  VALUE_BYTES_MAX,
} from './limits';
// Requests that services send to each other, and their codecs.
export type { Row } from './rows/row';
export {
  checkAnswer,
  type DeclaredProtocol,
  type Message,
  type RequestDeclaration,
  type TouchedKeys,
} from './requests/declaration';
export { type AnswerTo, declarationOf, type RequestOf, STORAGE_REQUESTS, commitBytesOf } from './requests/tables';
export type { NewestValue, StorageRequest, StorageResponse } from './storage/storage';
export { SAFE_POINT_SHARD, type GcReport, type GcTarget } from './storage/storage';
export type { ListRequest, ListResult } from './storage/list';
export type {
  Change,
  ChangesRequest,
  ChangesResult,
  DroppedKeys,
  Notice,
  ShardDrop,
  Subscription,
  WatchedKeys,
} from './storage/watch';
export { checkWatchedKeys, noticeProtocol, watchedRange, withPacked } from './storage/watch';
export { checkClaims, type Claim, CLAIM_LEASE_MS_MAX, type Claimant, type ClaimRequest } from './storage/claim';
export { HOLD_MS_MAX, POLL_US, TAKE_COUNT_MAX } from './requests/dispatch';
export { dispatchProtocol } from './protocols/dispatch-codec';
export type {
  Counted,
  Fence,
  MessageCounts,
  Offer,
  Offers,
  QueueRequest,
  QueueResponse,
  Take,
} from './requests/dispatch';
export { addToCounter, counterError, type CounterFault } from './rows/counter';
export { packRows, rowBounds } from './rows/packed-rows';
export { isJobRowKey, JOB_ROWS_PREFIX, jobRowKey } from './rows/job-rows';
export {
  findNamespaces,
  isNamespacedKey,
  Namespace,
  NAMESPACE_HEADER,
  NAMESPACE_MARKS,
  namespaceNameOf,
  RESTORE_MARKERS,
} from './namespaces/namespace';
export { KeyPrefix, rangeWith, withVisibleStart } from './namespaces/key-prefix';
export { fencedNamespace, grownNamespace, isRefusedAlone, rangesOfNamespace } from './namespaces/namespace-growth';
export { jobRequestIdIn } from './namespaces/job-request-id';
export { escapeName, queueNameOf, queuePrefix, QUEUES_PREFIX, SCHEDULES_PREFIX, unescapeName } from './rows/queue-keys';
export {
  collectionOf,
  collectionPrefix,
  decodeDependents,
  definitionKeyOf,
  encodeDependents,
  ENTRY_MARK,
  isCountedKey,
  isDefinitionKey,
  isOrderedKey,
  ORDERED_PREFIX,
  PROGRESS_MARK,
} from './rows/ordered-keys';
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
} from './ranges/span';
export type { IssuedTimestamps, TimestampRequest, TimestampResponse } from './requests/oracle';
export type { CoordinatorRequest, CoordinatorResponse } from './requests/coordinator';
export { rowToWire, storageProtocol, type StorageProtocol } from './protocols/storage-codec';
export { oracleProtocol, type OracleProtocol } from './protocols/oracle-codec';
export { coordinatorProtocol, type CoordinatorProtocol } from './protocols/coordinator-codec';
export * as fastPeerMessage from './gen/fast/peer-message';
export { WireReader } from './protobuf/wire-reader';
export { WireWriter } from './protobuf/wire-writer';
export type { DisputedRow, DisputePage, RowHolder, RowVariant, Ruling, StoredRows } from './storage/dispute';
export { confirms, type Lead, type ShardLead, type Attestation } from './storage/attestation';
export { ALL_KEYS, cursorAfter, keyOfCursor, type ListOrder } from './ranges/cursor';
export { bounded, contains, overlapOf, rangeAfter, type ScanRange } from './ranges/scan-range';
export { workerSessionProtocol } from './protocols/worker-session';
export { decodeStatusDetails, encodeStatusDetails, type ErrorInfo } from './protobuf/status-details';
export {
  FIRST_PART_BYTES_MAX,
  firstPartLength,
  keyNamespaceLength,
  subjectLength,
  type Subject,
  type SubjectKind,
  subjectOf,
} from './namespaces/subject';
