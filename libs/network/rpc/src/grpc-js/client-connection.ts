import { type ChannelCredentials, Client, type ClientUnaryCall } from '@grpc/grpc-js';
import { onAbort } from '@synod/runtime';
import type { RpcLimits } from '../limits';
import { Dials, DIALS_OPTION } from './dials';
import { targetOf } from './name-resolver';

/**
 * Connection of grpc-js to one server, with its calls in progress. It opens again after a failure, but not when its stream ids have run
 * out. So it takes a limited number of calls, and closes after the last of them.
 */
export class ClientConnection {
  readonly client: Client;
  private readonly calls = new Set<ClientUnaryCall>();
  private readonly dials: Dials;
  private callsLeft: number;

  /**
   * @param closed called when the connection has closed after its last call
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  constructor(
    address: string,
    credentials: ChannelCredentials,
    limits: RpcLimits,
    private readonly closed: () => void,
  ) {
    this.callsLeft = limits.connectionCallsMax;
    this.dials = new Dials(limits.connectTimeoutMs);
    this.client = new Client(targetOf(address), credentials, {
      'grpc.max_receive_message_length': limits.messageBytesMax,
      'grpc.keepalive_time_ms': limits.keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': limits.keepaliveTimeoutMs,
      'grpc.initial_reconnect_backoff_ms': limits.reconnectMinMs,
      'grpc.max_reconnect_backoff_ms': limits.reconnectMaxMs,
      // Turn off automatic retries, because only the caller knows whether a retry is harmless.
      'grpc.enable_retries': 0,
      // Turn off the retry buffer. Otherwise, grpc-js reports a message as written when it is only in this buffer.
      'grpc.per_rpc_retry_buffer_size': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.service_config_disable_resolution': 1,
      'grpc.enable_http_proxy': 0,
      'grpc.enable_channelz': 0,
      [DIALS_OPTION]: this.dials,
    });
    this.dials.follow(this.client.getChannel());
  }

  /** Whether further calls need a new connection. */
  get isSpent(): boolean {
    return this.callsLeft <= 0;
  }

  /** Counts a call of `client`, and cancels it when its signal aborts or the connection is closed. */
  track(call: ClientUnaryCall, signal: AbortSignal | undefined): void {
    const cancelAbort = onAbort(signal, () => call.cancel());
    this.callsLeft--;
    this.calls.add(call);
    call.once('status', () => {
      cancelAbort();
      this.calls.delete(call);
      // Not earlier: a closing connection drops its calls at the next keepalive ping.
      if (!this.isSpent || this.calls.size > 0) return;
      this.close();
      this.closed();
    });
    if (signal?.aborted === true) call.cancel();
  }

  /** Closes the connection. Cancels its calls, because grpc-js would keep the connection open for them. */
  close(): void {
    for (const call of this.calls) call.cancel();
    this.client.close();
    // The next turn lets an open connection send its last frames.
    setImmediate(() => this.dials.abort());
  }
}
