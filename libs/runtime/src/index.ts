// Interfaces through which a node uses clocks, disks, networks and random numbers. Their simulated implementations are in
// libs/testing/simulation.
export type { Cancel, Clock, Timers } from './clock';
export { BatchSpacing, gatheringUs, pipelineDepth, RoundTrip } from './round-trip';
export { stopwatch } from './stopwatch';
export type { BlockList, Compression } from './compression';
export type { Random } from './random';
export type { Disk, DiskFile, OpenOptions } from './disk';
export {
  STORE_KEY_BYTES_MAX,
  type Entry,
  type ForwardRange,
  type KeyRange,
  type PointReader,
  locateWhole,
  type PointSnapshot,
  type StoredValue,
  type PointStore,
  type PointTransaction,
  type SampledEntry,
  type ReadPurpose,
  readRange,
  withMaintenanceSnapshot,
  withSnapshot,
  withSnapshotOf,
} from './point-store';
export { type Store, type StoreReader, type StoreSnapshot, type StoreTransaction } from './store';
export type { Codec, Connection, ConnectionHandler, Protocol, Traffic, Transport } from './transport';
export { posesAs, type Caller, type Identify, type TokenSource } from './caller';
export type { CalledMethod, CallOptions, Channels, ClientStream, StreamHandler } from './channels';
export { silentLog, type Log, type LogFields } from './log';
export { RefusalLog } from './refusal-log';
export { parseRelayed, type Relayed, relayedAddress } from './relayed-address';
export { NODE_ROLES, type CertifiedNode, type NodeRole } from './certified-node';
export { noProbes, type Probes } from './probes';
export {
  failureName,
  partsOfContext,
  serverAttributes,
  type Span,
  type SpanAttributes,
  type SpanKind,
  traceContext,
  type Traced,
  traceIdOf,
  type Tracer,
} from './tracer';
export { ERROR_REASONS, NodeRemoved, SynodError, type ErrorKind, type ErrorReason } from './errors';
export { isTooLarge, tooLarge } from './too-large';
export { failureOfRead, mayResend } from './retry';
export { Ticker, untilNextTick } from './ticker';

// Time limits, aborts and retries of a call.
export {
  abortError,
  type Call,
  callWithin,
  onAbort,
  orWithin,
  pause,
  UNLIMITED,
  waitFor,
  type WaitPorts,
} from './call';
export { Patience } from './patience';
export { Backoff } from './backoff';
export {
  type Delivery,
  type Effect,
  Failover,
  type FailoverPorts,
  type FailoverRules,
  gaveUp,
  type Reach,
  type Target,
} from './failover';

// Implementations for production. The implementations of the store, the transport and the log are in @synod/store, @synod/rpc and
// @synod/service-kit.
export { backgroundTimers, systemClock, systemTimers } from './system-time';
export { systemRandom } from './system-random';
export { loadNative } from './native-module';
export { openFilesLimit } from './pooled-file';
export { shareClass } from './shared-class';
export { openDisk, syncFile, syncFolder } from './system-disk';
export { systemCompression } from './system-compression';
export { FolderInUse, lockFolder, lockHolder, type FolderLock, type LockHolder } from './folder-lock';

// Functions that all implementations of an interface share.
export { compareBytes, prefixEnd, successor } from './byte-order';
export { partitionPoint } from './partition-point';
export { crc32 } from './crc32';
export { decodeText, markedEncoding } from './text';
export { ByteReader, ByteWriter } from './record-bytes';
export { spaceOf } from './disk-space';
export { diskFolderParts, diskNameParts } from './disk-name';

// Client and server for requests and responses over a `Transport`.
export {
  requestName,
  type ErrorResponse,
  type Numbered,
  type RemoteError,
  type RequestProtocol,
} from './request-protocol';
export { RequestStream } from './request-stream';
export { serveRequests, type RequestObserver, type ServedRequest } from './request-server';
export {
  APPLICATION_HEADER,
  APPLICATION_NAME,
  APPLICATION_WANTED,
  type Origin,
  originOfBatch,
  originOfCall,
  originOfPart,
  parseOrigin,
} from './origin';

// Overload: the scheduler of a node, and the queues of a client.
export { Scheduler, type Starter } from './overload/scheduler';
export {
  ABANDONED,
  type Demand,
  exceedsShare,
  KEY_COST_BYTES,
  type Lane,
  SHED,
  type Task,
  URGENT,
  type Work,
} from './overload/task';
export { OVERLOAD_BEGINS, OVERLOAD_ENDS } from './overload/shedding';
export { AdmissionWindow } from './overload/admission-window';
export { ServiceTime, waitedTooLong } from './overload/service-time';
export { Turnstile, Turnstiles } from './overload/turnstile';

export {
  FORMATS,
  OLDER_RELEASE_ADVICE,
  OLDEST_FORMATS,
  OLDEST_STORE_VERSION,
  STORE_VERSION,
  STORE_VERSIONS,
  peerProtocolAt,
  storeSupports,
  type StoreFeature,
} from './formats';
export { COMMIT, RELEASE } from './release';
export { GREETING_METADATA, greetingOf } from './greeting';
