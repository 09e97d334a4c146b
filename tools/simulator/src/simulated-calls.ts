import { serviceDefinition, type MessageShape, type MethodDefinition } from '@synod/messages';
import { failureOf, type CallContext, type GrpcServer, type RequestFailure } from '@synod/rpc';
import {
  type Caller,
  type Channels,
  onAbort,
  type Protocol,
  SynodError,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { jsonProtocol, type Multiplexed } from '@synod/simulation';

interface Ports {
  readonly transport: Transport;
  readonly timers: Timers;
}

/** Names in a caller's certificate. The simulation has no TLS, so the server trusts these names without verification. */
export type Certificate = Pick<Caller, 'node' | 'commonName'>;

/** Message from client to server. The first message describes the call. Later messages carry the requests, in gRPC's encoding. */
type Asked =
  (Certificate & { readonly metadata: Readonly<Record<string, string>>; readonly idempotent: boolean }) | string;
/** Message from server to client: a response, or the end of the call. */
type Answered = string | { readonly failure?: RequestFailure };

type AnyMethod = MethodDefinition<MessageShape, MessageShape>;
/** Type-erased gRPC handler. The request and response types are checked when the handler is registered. */
type AnyHandler = (...args: unknown[]) => unknown;

/** Duration of the server's pause when a client's send queue is full. */
const QUEUE_FULL_US = 10_000;

/** Returns a simulated counterpart of `GrpcChannels`. Each gRPC call opens its own connection, but a lost packet stalls them all. */
export function simulatedChannels({ transport, timers }: Ports, certificate: Certificate = {}): Channels {
  const channels: Channels = {
    callUnary: (address, method, request, options) =>
      new Promise((resolve, reject) => {
        if (options.signal?.aborted === true) throw new SynodError('unavailable', `nothing was sent to ${address}`);
        const giveUp = (why: string): void => {
          cancel();
          stream.close();
          reject(new SynodError('outcome-unknown', `${address} did not answer ${why}`));
        };
        const { deadlineMs, signal } = options;
        const cancels = [onAbort(signal, () => giveUp('before the call was aborted'))];
        if (deadlineMs < Infinity)
          cancels.push(timers.after(Math.ceil(deadlineMs * 1_000), () => giveUp(`in ${deadlineMs} ms`)));
        const cancel = (): void => cancels.forEach((each) => each());
        const stream = channels.openStream(
          address,
          method,
          {
            receive: (response) => {
              cancel();
              stream.close();
              resolve(response);
            },
            closed: (error) => {
              cancel();
              reject(error ?? new SynodError('outcome-unknown', `${address} did not answer`));
            },
          },
          options,
        );
        stream.send(request);
      }),
    async *callServerStream(address, method, request, options) {
      const responses: ReturnType<typeof method.responseDeserialize>[] = [];
      let end: { readonly error: SynodError | undefined } | undefined;
      let wake = (): void => undefined;
      const closed = (error: SynodError | undefined): void => {
        end ??= { error };
        wake();
      };
      const receive = (response: (typeof responses)[number]): void => {
        responses.push(response);
        wake();
      };
      const stream = channels.openStream(address, method, { receive, closed }, options);
      const cancel = onAbort(options.signal, () => {
        stream.close();
        closed(new SynodError('unavailable', `the call to ${address} was aborted`));
      });
      try {
        stream.send(request);
        while (responses.length > 0 || end === undefined) {
          if (responses.length > 0) yield* responses.splice(0);
          else await new Promise<void>((resolve) => (wake = resolve));
        }
        if (end.error !== undefined) throw end.error;
      } finally {
        cancel();
        stream.close();
      }
    },
    openStream: (address, method, handler, { metadata = {}, idempotent = false } = {}) => {
      const connection = transport.connect(protocolOf(method.path), address, {
        receive: (answered) => {
          if (typeof answered === 'string') {
            handler.receive(method.responseDeserialize(Buffer.from(answered, 'base64')));
            return;
          }
          connection.close();
          handler.closed(answered.failure && thrown(address, answered.failure));
        },
        closed: (reason, refused = false) => {
          const kind = refused || idempotent ? 'unavailable' : 'outcome-unknown';
          handler.closed(new SynodError(kind, `${address}: ${reason}`));
        },
      });
      connection.send({ metadata, idempotent, ...certificate });
      return {
        send: (message) => connection.send(method.requestSerialize(message).toString('base64')),
        close: () => connection.close(),
      };
    },
  };
  return channels;
}

/** Returns a server that runs the production gRPC handlers on the simulated network. */
export function simulatedServer({ transport, timers }: Ports): Pick<GrpcServer, 'addService'> {
  return {
    addService: (name, handlers) => {
      const methods: Readonly<Record<string, AnyMethod>> = serviceDefinition(name);
      for (const [key, handler] of Object.entries(handlers as Readonly<Record<string, AnyHandler>>)) {
        const method = methods[key];
        if (method === undefined) continue;
        transport.serve(protocolOf(method.path), (connection) => {
          const call = new ServedCall(method, handler, timers, connection.caller?.peer ?? '', (answered) =>
            connection.send(answered),
          );
          return { receive: (asked) => call.receive(asked), closed: () => call.end() };
        });
      }
    },
  };
}

class ServedCall {
  private readonly requests: unknown[] = [];
  private readonly gone = new AbortController();
  private wake = (): void => undefined;

  constructor(
    private readonly method: AnyMethod,
    private readonly handler: AnyHandler,
    private readonly timers: Timers,
    private readonly peer: string,
    private readonly send: (answered: Answered) => boolean,
  ) {}

  receive(asked: Asked): void {
    if (typeof asked !== 'string') {
      void this.run(asked);
      return;
    }
    this.requests.push(this.method.requestDeserialize(Buffer.from(asked, 'base64')));
    this.wake();
  }

  /** Aborts the call after its connection was closed. */
  end(): void {
    this.gone.abort();
    this.wake();
  }

  /** Runs the handler, and sends the answer. Rejects if the handler has a bug. */
  private async run({ metadata, idempotent, ...certificate }: Exclude<Asked, string>): Promise<void> {
    const { signal } = this.gone;
    const context = {
      ...certificate,
      peer: this.peer,
      token: metadata['token'],
      signal,
      method: this.method.path,
      remainingMs: Infinity,
      get aborted() {
        return signal.aborted;
      },
      metadata: (key: string) => metadata[key],
    } as CallContext;
    try {
      await (this.method.requestStream ? this.stream(context) : this.oneRequest(context));
      await this.answer({});
    } catch (error) {
      const failure = failureOf(error, { idempotent });
      if (failure === undefined) throw error;
      await this.answer({ failure });
    }
  }

  private async oneRequest(context: CallContext): Promise<void> {
    for await (const request of this.messages()) {
      const result = this.handler(request, context);
      if (!this.method.responseStream) return this.answer(this.encoded(await result));
      for await (const response of result as AsyncIterable<unknown>) await this.answer(this.encoded(response));
      return;
    }
  }

  private async stream(context: CallContext): Promise<void> {
    const responses = {
      send: (response: unknown) => this.send(this.encoded(response)),
      drained: () => this.drained(),
    };
    await this.handler(this.messages(), responses, context);
  }

  private async *messages(): AsyncGenerator<unknown, void, undefined> {
    for (;;) {
      while (this.requests.length > 0) yield this.requests.shift();
      if (this.gone.signal.aborted) return;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }

  private encoded(response: unknown): string {
    return this.method.responseSerialize(response).toString('base64');
  }

  private async answer(answered: Answered): Promise<void> {
    while (!this.gone.signal.aborted && !this.send(answered)) await this.drained();
  }

  private drained(): Promise<void> {
    return new Promise((resolve) => this.timers.after(QUEUE_FULL_US, resolve));
  }
}

/** Returns the simulated transport protocol for a gRPC method. */
function protocolOf(path: string): Protocol<Asked, Answered> & Multiplexed {
  return { ...jsonProtocol(path), isMultiplexed: true };
}

function thrown(address: string, { kind, code, details }: RequestFailure): SynodError {
  return new SynodError(kind, `${address}: ${details}`, { cause: { code, details } });
}
