// Interfaces through which a node uses clocks, disks, networks and random numbers. Their simulated implementations are in
// libs/testing/simulation.
export type { Cancel, Clock, Timers } from './time/clock';
export { BatchSpacing, gatheringUs, pipelineDepth, RoundTrip } from './time/round-trip';
export { stopwatch } from './time/stopwatch';
export { TimeLeft } from './time/time-left';
export type { BlockCodec, BlockList, Compression } from './bytes/compression';
export type { Random } from './random/random';
export type { Disk, DiskFile, OpenOptions } from './disk/disk';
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
} from './stores/point-store';
export { type Store, type StoreReader, type StoreSnapshot, type StoreTransaction } from './stores/store';
export type { Codec, Connection, ConnectionHandler, Protocol, Traffic, Transport } from './network/transport';
export { posesAs, type Caller, type Identify, type TokenSource } from './network/caller';
export type { CalledMethod, CallOptions, Channels, ClientStream, StreamHandler } from './network/channels';
export { silentLog, type Log, type LogFields } from './telemetry/log';
export { RefusalLog } from './telemetry/refusal-log';
export { parseRelayed, type Relayed, relayedAddress } from './network/relayed-address';
export { CERTIFICATE_BACKDATE_MS, NODE_ROLES, type CertifiedNode, type NodeRole } from './network/certified-node';
export { noProbes, type Probes } from './telemetry/probes';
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
} from './telemetry/tracer';
export { ERROR_REASONS, NodeRemoved, SynodError, type ErrorKind, type ErrorReason } from './errors';
export { type Warn, type WarningName, WARNINGS } from './warnings';
export { isTooLarge, tooLarge } from './too-large';
export { failureOfRead, mayResend } from './requests/retry';
export { Ticker, untilNextTick } from './time/ticker';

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
export { Patience } from './time/patience';
export { Probation } from './time/probation';
export { Backoff } from './requests/backoff';
export {
  type Delivery,
  type Effect,
  Failover,
  type FailoverPorts,
  type FailoverRules,
  gaveUp,
  type Reach,
  type Target,
} from './requests/failover';

// Implementations for production. The implementations of the store, the transport and the log are in @synod/table-engine, @synod/rpc and
// @synod/service-kit.
export { backgroundTimers, systemClock, systemTimers } from './time/system-time';
export { systemRandom } from './random/system-random';
export { loadNative } from './disk/native-module';
export { openFilesLimit } from './disk/pooled-file';
export { conceal } from './conceal';
export { shareClass } from './shared-class';
export { openDisk, syncFile, syncFolder } from './disk/system-disk';
export {
  GIT_IGNORE,
  hideFromGit,
  makePrivate,
  openPrivate,
  PRIVATE_FILE,
  PRIVATE_FOLDER,
  type Privacy,
  scratchModeIn,
} from './disk/private-files';
export { systemCompression } from './bytes/system-compression';
export { FolderInUse, lockFolder, lockHolder, type FolderLock, type LockHolder } from './disk/folder-lock';

// Functions that all implementations of an interface share.
export { compareBytes, prefixEnd, successor } from './bytes/byte-order';
export { isNear } from './spelling';
export { partitionPoint } from './partition-point';
export { crc32 } from './bytes/crc32';
export { decodeText, markedEncoding, transcoder, utf8MarkSize } from './bytes/text';
export { ByteReader, ByteWriter } from './bytes/record-bytes';
export { spaceOf } from './disk/disk-space';
export { diskFolderParts, diskNameParts } from './disk/disk-name';

// Client and server for requests and responses over a `Transport`.
export {
  requestName,
  type ErrorResponse,
  type Numbered,
  type RemoteError,
  type RequestProtocol,
} from './requests/request-protocol';
export { RequestStream } from './requests/request-stream';
export { serveRequests, type RequestObserver, type ServedRequest } from './requests/request-server';
export {
  APPLICATION_HEADER,
  APPLICATION_NAME,
  APPLICATION_WANTED,
  type Origin,
  originOfBatch,
  originOfCall,
  originOfPart,
  parseOrigin,
} from './network/origin';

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
export { amountsToOverload, OVERLOAD_BEGINS, OVERLOAD_ENDS } from './overload/shedding';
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
export { GREETING_METADATA, greetingOf } from './network/greeting';
