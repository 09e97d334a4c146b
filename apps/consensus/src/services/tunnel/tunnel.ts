import type { consensusV1 } from '@synod/messages';
import { type NodeRegistration, type Service, SERVICES } from '@synod/metadata';
import { type CallContext, isLoopback, parseAddress, type ResponseWriter, type ServiceHandlers } from '@synod/rpc';
import { type Cancel, SynodError, type Timers, type Work } from '@synod/runtime';
import { connectToNode } from './node-socket';

/** Maximum number of relayed connections of a member. Each may hold 1 MiB for its node, and the client port's queue for its client. */
export const RELAYS_MAX = 1_024;
/** Maximum number of relayed connections of one client. It never gets more than half of the member's. */
export const CLIENT_RELAYS_MAX = 256;
/** Part of the open files that relays may take. */
export const FILES_DIVISOR = 16;
/** Time after which a relay without a byte in either direction ends. Clients ping a quiet node every few seconds. */
export const IDLE_US = 60_000_000;

type Requests = AsyncIterable<consensusV1.RelayRequest__Output>;
type Responses = ResponseWriter<consensusV1.RelayResponse>;

/** Dependencies of the service `Tunnel`. */
export interface TunnelPorts {
  readonly timers: Timers;
  readonly isSecure: boolean;
  /** Returns the address that this member registers. */
  ownAddress(): string;
  /** Returns the registered nodes, in the order of their latest registration. */
  nodes(): Promise<readonly NodeRegistration[]>;
  find(service: Service, nodeId: string): Promise<NodeRegistration | undefined>;
  /** Aborts a call when its user is removed. Returns a function that stops the checks. */
  endWithCredential(context: CallContext): Promise<Cancel>;
  /** Returns the handle through which a relay waits for the processor. */
  workOf(context: CallContext): Work;
}

/** Returns the number of relays that a process with this limit on open files may have. */
export function relaysMaxFor(openFilesMax: number): number {
  return Math.min(RELAYS_MAX, Math.ceil(openFilesMax / FILES_DIVISOR));
}

/**
 * Serves the gRPC service `Tunnel`. The handlers check no rights.
 * @param relaysMax limit on the open relays of all clients
 */
export function tunnelService(
  ports: TunnelPorts,
  relaysMax: number,
): Required<ServiceHandlers<'synod.consensus.v1.Tunnel'>> {
  const places = new Places(relaysMax);
  return {
    ListNodes: async () => ({
      nodes: (await ports.nodes()).map(({ service, nodeId, address }) => ({ service, nodeId, address })),
    }),
    Relay: async (requests, responses, context) => {
      const stops = [places.take(context.peer)];
      try {
        const idle = new IdleLimit(ports.timers, context);
        stops.push(() => idle.stop());
        stops.push(await ports.endWithCredential(context));
        await relay(ports, requests, responses, context, idle);
      } finally {
        for (const stop of stops) stop();
      }
    },
  };
}

/** Connects to the node of the first request, and copies bytes both ways until the node closes the connection or the call is aborted. */
async function relay(
  ports: TunnelPorts,
  requests: Requests,
  responses: Responses,
  context: CallContext,
  idle: IdleLimit,
): Promise<void> {
  const pieces = requests[Symbol.asyncIterator]();
  const first = await pieces.next();
  const node = await destinationOf(ports, first.done === true ? undefined : (first.value.node ?? undefined), context);
  // Without users, a master runs the code of anybody who calls over loopback. A relay must not make a remote caller look local.
  const mayUseLoopback = ports.isSecure || isLocal(context.peer);
  const socket = await connectToNode(node, { timers: ports.timers, signal: context.signal, mayUseLoopback });
  const work = ports.workOf(context);
  const nextSlice = (): Promise<void> | undefined => {
    idle.note();
    return work.slice('long');
  };
  // Each direction takes its next piece only when the last one has left, so a slow reader holds up its sender.
  const toNode = async (): Promise<void> => {
    for await (const { data } of { [Symbol.asyncIterator]: () => pieces }) {
      if (data === undefined) throw new SynodError('invalid-argument', 'each request after the first must have data');
      await nextSlice();
      await new Promise((written) => socket.write(data, written));
    }
    socket.end();
  };
  const toClient = async (): Promise<void> => {
    try {
      for await (const data of socket as AsyncIterable<Buffer>) {
        await nextSlice();
        while (!context.aborted && !responses.send({ data })) await responses.drained();
      }
    } catch (cause) {
      if (cause instanceof SynodError) throw cause;
      throw new SynodError('unavailable', `the connection to ${node.nodeId} broke: ${(cause as Error).message}`);
    }
  };
  try {
    responses.send({});
    const answering = toClient();
    await Promise.race([answering, toNode().then(() => answering)]);
  } finally {
    socket.destroy();
  }
}

/** Invariant `relays-reach-registered-ports`: the member dials only an address from a registration, never one from a request. */
async function destinationOf(
  ports: TunnelPorts,
  wanted: consensusV1.RegisteredNode__Output | undefined,
  { peer }: CallContext,
): Promise<NodeRegistration> {
  const service = SERVICES.find((each) => each === wanted?.service);
  if (wanted === undefined || service === undefined)
    throw new SynodError('invalid-argument', `the first request must name a node of ${SERVICES.join(', ')}`);
  const node = await ports.find(service, wanted.nodeId);
  if (node?.address !== wanted.address)
    throw new SynodError('not-found', 'this node is not registered at this address');
  // An operator who has opened the members, and has left another service on loopback, wants that service closed.
  if (isLocal(node.address) && !isLocal(ports.ownAddress()) && !isLocal(peer))
    throw new SynodError('permission-denied', `${node.nodeId} serves only its own machine; start it with --host`);
  return node;
}

function isLocal(address: string): boolean {
  try {
    return isLoopback(parseAddress(address));
  } catch {
    return false; // The address of a client that has left is unknown.
  }
}

/** Counts the open relays of all clients, and of each connection. */
class Places {
  private count = 0;
  private readonly ofPeers = new Map<string, number>();

  constructor(private readonly countMax: number) {}

  /**
   * Takes a place, and returns the function that frees it.
   * @throws {SynodError} `overloaded`
   */
  take(peer: string): Cancel {
    const own = this.ofPeers.get(peer) ?? 0;
    if (this.count >= this.countMax) throw full(`${this.count} connections`);
    if (own >= Math.min(CLIENT_RELAYS_MAX, this.countMax / 2)) throw full(`${own} connections for this client`);
    this.add(peer, 1);
    return () => this.add(peer, -1);
  }

  private add(peer: string, change: 1 | -1): void {
    this.count += change;
    const own = (this.ofPeers.get(peer) ?? 0) + change;
    if (own === 0) this.ofPeers.delete(peer);
    else this.ofPeers.set(peer, own);
  }
}

function full(what: string): SynodError {
  return new SynodError(
    'overloaded',
    `this member relays ${what}, which is its limit; use fewer clients, or another member`,
  );
}

/** Aborts a call after `IDLE_US` without a byte. It looks twice in that time, so that a busy relay sets no timer for each piece. */
class IdleLimit {
  private quietLooks = 0;
  private cancel: Cancel;

  constructor(
    private readonly timers: Timers,
    private readonly context: CallContext,
  ) {
    this.cancel = this.lookLater();
  }

  note(): void {
    this.quietLooks = 0;
  }

  stop(): void {
    this.cancel();
  }

  private lookLater(): Cancel {
    return this.timers.after(IDLE_US / 2, () => {
      if (++this.quietLooks < 2) this.cancel = this.lookLater();
      else this.context.abort(new SynodError('unavailable', 'the relay has carried nothing for too long'));
    });
  }
}
