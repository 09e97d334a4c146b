import { type consensusV1, serviceDefinition } from '@synod/messages';
import { type CallOptions, type ErrorKind, onAbort, SynodError, type TokenSource } from '@synod/runtime';
import { BuiltInCalls, errorOf } from '../client/built-in-calls';
import { limitDial } from '../client/dial-limit';
import { Http2Dialler } from '../client/http2-dialler';
import { parseAddress } from '../address';
import type { RpcLimits } from '../limits';
import { roleServing } from '../tls/server-roles';
import type { TlsMaterial } from '../tls/tls-material';
import { RelayedSocket } from './relayed-socket';

const { ListNodes, Relay } = serviceDefinition('synod.consensus.v1.Tunnel');

/** Time limit for the answer of one member. It outlasts the member's own limit for connecting to a node. */
const TRY_MS = 5_000;
/** Time for which a connection stays open after its last call. Each relayed one takes a place at the member. */
const LINGER_MS = 30_000;
/** Refusals of a member that a caller must see as they are. Any other failure to connect is `unavailable`. */
const REFUSALS: readonly ErrorKind[] = ['unauthenticated', 'permission-denied', 'unimplemented', 'overloaded'];

export interface TunnelOptions {
  /** Addresses at which this process reaches consensus members. */
  readonly endpoints: readonly string[];
  /** Returns the provider of the token for the members. It may itself use the channels of this tunnel. */
  readonly tokens: () => TokenSource;
}

type Metadata = Readonly<Record<string, string>>;
type Node = consensusV1.RegisteredNode__Output;

/**
 * Reaches nodes through consensus members, with the service `Tunnel`. Each connection to a node is one stream on the connection to a
 * member, and has its own TLS.
 */
export class Tunnel {
  /** Dialler for the streams of a `Transport`. A caller that leaves a silent node gets a new connection. */
  readonly streams: Http2Dialler;
  /** All other calls to nodes. */
  readonly calls: BuiltInCalls;
  private readonly members: BuiltInCalls;
  /** Endpoints in the order in which they are tried. The one that has answered last comes first. */
  private order: readonly string[];
  /** Last known nodes by address. The member refuses an outdated entry. */
  private nodes = new Map<string, Node>();
  private listing: Promise<void> | undefined;
  private isClosed = false;

  /** @param tls certificates for the connections to the endpoints */
  constructor(
    private readonly options: TunnelOptions,
    limits: RpcLimits,
    private readonly tls: TlsMaterial | undefined,
  ) {
    const relay = (address: string): RelayedSocket => this.connect(address);
    this.order = options.endpoints;
    this.streams = new Http2Dialler(limits, { relay });
    this.calls = new BuiltInCalls(new Http2Dialler(limits, { relay, lingerMs: LINGER_MS }));
    this.members = new BuiltInCalls(new Http2Dialler(limits, { lingerMs: LINGER_MS }));
  }

  /**
   * Reports whether a call is meant for a node behind the endpoints. A forwarded port may have the number that another node has registered,
   * so the address alone does not decide: a call that names the server's role is meant for the registered node.
   */
  carries(address: string, path: string, { serverRole }: CallOptions): boolean {
    const isForAnyMember = serverRole === undefined && (roleServing(path) ?? 'consensus') === 'consensus';
    return !isForAnyMember || !this.options.endpoints.includes(address);
  }

  /**
   * Reads the list of nodes. Concurrent callers share one read.
   * @throws {SynodError} `unimplemented` if the members have no tunnel; their refusal; `unavailable`
   */
  listNodes(): Promise<void> {
    this.listing ??= this.atAnyMember(async (endpoint, metadata) => {
      const request = ListNodes.requestSerialize({});
      const options = { metadata, deadlineMs: TRY_MS, idempotent: true };
      const answer = await this.members.unary(
        { address: endpoint, path: ListNodes.path, tls: this.tls },
        request,
        options,
      );
      this.nodes = new Map(decoded(ListNodes, answer).nodes.map((node) => [node.address, node]));
    }).finally(() => (this.listing = undefined));
    return this.listing;
  }

  close(): void {
    this.isClosed = true;
    this.streams.close();
    this.calls.dialler.close();
    this.members.dialler.close();
  }

  /** Returns a socket to the node that is registered at an address. If it cannot be opened, it is destroyed with a `SynodError`. */
  private connect(address: string): RelayedSocket {
    const socket = new RelayedSocket();
    const closing = new AbortController();
    socket.once('close', () => closing.abort());
    this.open(address, socket, closing.signal).catch((cause: Error) => {
      const kind = cause instanceof SynodError && REFUSALS.includes(cause.kind) ? cause.kind : 'unavailable';
      socket.destroy(new SynodError(kind, `no tunnel to ${address}: ${cause.message}`, { cause }));
    });
    return socket;
  }

  private async open(address: string, socket: RelayedSocket, signal: AbortSignal): Promise<void> {
    const relayTo = (node: Node): Promise<void> =>
      this.atAnyMember((endpoint, metadata) => this.relay(endpoint, metadata, node, socket, signal));
    const known = this.nodes.get(address);
    try {
      if (known !== undefined) return await relayTo(known);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
    }
    await this.listNodes();
    const node = this.nodes.get(address);
    if (node === undefined) throw new SynodError('not-found', 'no node is registered at this address');
    await relayTo(node);
  }

  /** Asks one member to connect to a node, and opens the socket once it has. */
  private relay(
    endpoint: string,
    metadata: Metadata,
    node: Node,
    socket: RelayedSocket,
    signal: AbortSignal,
  ): Promise<void> {
    let stopWaiting = (): void => undefined;
    return new Promise<void>((resolve, reject) => {
      if (signal.aborted) throw new SynodError('unavailable', 'the connection is no longer wanted');
      const fail = (error: Error): void => {
        call.cancel();
        if (socket.connecting) reject(error);
        else socket.destroy(new Error(`the tunnel broke: ${error.message}`));
      };
      const message = (bytes: Buffer): void => {
        try {
          const { data } = decoded(Relay, bytes);
          if (!socket.connecting) return socket.receive(data);
        } catch (error) {
          if (!(error instanceof SynodError)) throw error;
          return fail(error);
        }
        socket.open(call);
        resolve();
      };
      const call = this.members.dialler.open(
        endpoint,
        Relay.path,
        this.tls,
        {
          answered: () => undefined,
          message,
          ended: (end) => {
            const error = errorOf(end, endpoint, { idempotent: true });
            if (error === undefined && !socket.connecting) socket.nodeClosed();
            else fail(error ?? new SynodError('unavailable', `${endpoint} has ended the call`));
          },
        },
        metadata,
      );
      const giveUp = (): void => fail(new SynodError('unavailable', `${endpoint} did not answer in ${TRY_MS} ms`));
      const cancels = [limitDial(parseAddress(endpoint).host, TRY_MS, giveUp), onAbort(signal, giveUp)];
      stopWaiting = () => cancels.forEach((cancel) => cancel());
      call.write(Relay.requestSerialize({ node }), () => undefined);
    }).finally(() => stopWaiting());
  }

  /** Tries one member after another. If all fail, throws the error that says most: a refusal rather than an outage. */
  private async atAnyMember(ask: (endpoint: string, metadata: Metadata) => Promise<void>): Promise<void> {
    const errors: SynodError[] = [];
    for (const endpoint of this.order) {
      try {
        await this.withToken((metadata) => ask(endpoint, metadata));
        this.order = [endpoint, ...this.order.filter((other) => other !== endpoint)];
        return;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        errors.push(error.kind === 'unimplemented' ? withoutTunnel(endpoint, error) : error);
      }
    }
    // One wrong address must not make a short outage of the members look final.
    const rank = ({ kind }: SynodError): number => (kind === 'unimplemented' ? 2 : isOutage(kind) ? 1 : 0);
    const [error] = errors.sort((a, b) => rank(a) - rank(b)) as [SynodError];
    throw isOutage(error.kind) ? new SynodError('unavailable', error.message, { cause: error }) : error;
  }

  /** Asks a member, and asks again after a login if it wants a new token. */
  private async withToken(ask: (metadata: Metadata) => Promise<void>): Promise<void> {
    const tokens = this.options.tokens();
    const askWith = async (token: string | undefined): Promise<void> => {
      if (this.isClosed) throw new SynodError('unavailable', 'the client is closed');
      await ask(token === undefined ? {} : { token });
    };
    const { token } = tokens;
    try {
      await askWith(token);
    } catch (error) {
      // etcd's status for a missing or outdated token is INVALID_ARGUMENT.
      if (!(error instanceof SynodError) || !['unauthenticated', 'invalid-argument'].includes(error.kind)) throw error;
      const renewed = await tokens.renewToken(token);
      if (renewed === token) throw error;
      await askWith(renewed);
    }
  }
}

function isOutage(kind: ErrorKind): boolean {
  return kind === 'unavailable' || kind === 'outcome-unknown';
}

function withoutTunnel(endpoint: string, cause: SynodError): SynodError {
  const advice = 'name a consensus member of Synod, or connect without the tunnel';
  return new SynodError('unimplemented', `${endpoint} offers no tunnel; ${advice}`, { cause });
}

function decoded<Response>(method: { responseDeserialize(bytes: Buffer): Response }, bytes: Buffer): Response {
  try {
    return method.responseDeserialize(bytes);
  } catch (cause) {
    throw new SynodError('unavailable', 'the answer of the member cannot be decoded', { cause });
  }
}
