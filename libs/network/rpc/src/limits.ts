/** Resource limits of a gRPC server, or of a client's channels. */
export interface RpcLimits {
  /** Maximum size of a message, in bytes. */
  readonly messageBytesMax: number;
  /** Sizes of a server's budgets; see `PortMemory`. */
  readonly requestBudgetBytes: number;
  readonly answerBudgetBytes: number;
  /** Maximum number of calls in progress. Long-lived streams do not count. Further calls fail with RESOURCE_EXHAUSTED. */
  readonly inflightMax: number;
  /** Maximum number of open streams. Further streams fail with RESOURCE_EXHAUSTED. */
  readonly streamsMax: number;
  /**
   * Maximum number of calls or streams of one method that is counted apart; see `MethodLimits.isCountedApart`. It is four times the limit
   * of a connection, so that one client cannot reach it.
   */
  readonly apartMax: number;
  /**
   * Maximum number of concurrent streams per connection, at most 4,096. The server advertises this limit, and clients queue further
   * streams.
   */
  readonly connectionStreamsMax: number;
  /** Number of calls after which a client replaces a connection. HTTP/2 has stream ids for 2^30 calls (RFC 9113 §5.1.1). */
  readonly connectionCallsMax: number;
  /**
   * Maximum number of open streams for health checks and reflection. These streams have a separate limit, so that they cannot displace
   * other streams.
   */
  readonly probeStreamsMax: number;
  /** Maximum number of unsent messages on one stream. Further messages are rejected. */
  readonly queueMessagesMax: number;
  /** Size limit for a stream's send queue. Further messages are rejected. */
  readonly queueBytesMax: number;
  /** Maximum size of a batch, in bytes. Longer batches are split. */
  readonly batchBytesMax: number;
  /** Interval at which quiet connections are checked with a ping. With Infinity, the built-in engine sends no pings. */
  readonly keepaliveTimeMs: number;
  /** Ping timeout, after which the connection is closed. */
  readonly keepaliveTimeoutMs: number;
  /** Maximum time for opening a stream of a transport, or a TCP connection of the built-in engine. */
  readonly dialTimeoutMs: number;
  /** Maximum time for opening a connection of grpc-js, including the handshakes of TLS and HTTP/2. */
  readonly connectTimeoutMs: number;
  /** Initial reconnect delay. It grows with each failure, up to `reconnectMaxMs`. */
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
}

export const DEFAULT_RPC_LIMITS: RpcLimits = {
  messageBytesMax: 16 * 1024 * 1024,
  requestBudgetBytes: Infinity,
  answerBudgetBytes: Infinity,
  inflightMax: 1024,
  streamsMax: 4096,
  apartMax: 16_384,
  connectionStreamsMax: 4_096,
  connectionCallsMax: 1_000_000_000,
  probeStreamsMax: 512,
  queueMessagesMax: 16_384,
  queueBytesMax: 64 * 1024 * 1024,
  batchBytesMax: 1024 * 1024,
  keepaliveTimeMs: 2_500,
  keepaliveTimeoutMs: 5_000,
  dialTimeoutMs: 3_000,
  connectTimeoutMs: 10_000,
  reconnectMinMs: 50,
  reconnectMaxMs: 250,
};
