import type { CertifiedNode } from '@synod/runtime';
import type { CallMemory } from '../memory/call-memory';
import type { IncomingCall } from './incoming-call';

/** Per-call context passed to a handler, including the client's address, the deadline and the metadata. */
export class CallContext {
  /** Budget in which a unary handler reserves the data that it collects, while it can still fail without an effect. */
  memory: Pick<CallMemory, 'reserveNow'> | undefined;
  /** Request as it has arrived, for a handler that checks its signature. Absent if the client sends a stream. */
  requestBytes: Buffer | undefined;
  /** See `Caller.user`. */
  user: string | undefined;
  private readonly deadlineAtMs: number;
  private aborted_ = false;
  private reason: Error | undefined;
  /** Controller behind `signal`. Created on first use, because most calls need no signal. */
  private controller: AbortController | undefined;

  constructor(
    private readonly call: IncomingCall,
    /** Full name of the method, `/package.Service/Method`. */
    readonly method: string,
    readonly traceId: string,
    /** Maximum duration of the call in milliseconds, even if the client allows more. */
    deadlineMsMax: number,
  ) {
    this.deadlineAtMs = Math.min(call.deadlineAtMs, Date.now() + deadlineMsMax);
    // The signal also aborts when the call has ended successfully.
    call.onClosed(() => this.abort());
  }

  /** Address of the client. */
  get peer(): string {
    return this.call.peer;
  }

  /** Common name in the client's verified certificate. Undefined if the caller is a node or has no certificate. */
  get commonName(): string | undefined {
    return this.call.certified.commonName;
  }

  /** Time at which the certificate with `commonName` was issued. */
  get certifiedAtMs(): number | undefined {
    return this.call.certified.certifiedAtMs;
  }

  /** Node named in the client's verified certificate; undefined if the client is a user or has no certificate. */
  get node(): CertifiedNode | undefined {
    return this.call.certified.node;
  }

  /** Access token that the client sent, either in the metadata key `token` (as in etcd) or as a bearer token. The token is not verified. */
  get token(): string | undefined {
    return this.metadata('token') ?? this.metadata('authorization')?.replace(/^Bearer /i, '');
  }

  /** Whether the call has ended or was aborted. */
  get aborted(): boolean {
    return this.aborted_;
  }

  /** Abort signal for the handler. It fires on client disconnect, deadline expiry or server shutdown. */
  get signal(): AbortSignal {
    if (this.controller === undefined) {
      this.controller = new AbortController();
      if (this.aborted_) this.controller.abort(this.reason ?? gone());
    }
    return this.controller.signal;
  }

  /** Milliseconds left until the call's deadline, or Infinity if it has none. Handlers can use this as the timeout for downstream calls. */
  get remainingMs(): number {
    return Math.max(0, this.deadlineAtMs - Date.now());
  }

  /** Returns the value of a metadata key, if the value is text. The key must be in lower case. */
  metadata(key: string): string | undefined {
    return this.call.metadata(key);
  }

  /**
   * Aborts the call. Not for use by handlers, which should throw instead.
   * @param reason error passed to the handler; defaults to "the client is gone or its deadline has passed"
   */
  abort(reason?: Error): void {
    if (this.aborted_) return;
    this.aborted_ = true;
    this.reason = reason;
    this.controller?.abort(reason ?? gone());
  }
}

function gone(): Error {
  return new Error('the client is gone or its deadline has passed');
}
