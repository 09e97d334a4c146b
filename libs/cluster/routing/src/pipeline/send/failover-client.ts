import {
  type AnswerTo,
  checkAnswer,
  type DeclaredProtocol,
  type Message,
  type RequestDeclaration,
} from '@synod/messages';
import {
  type Call,
  type Cancel,
  type Delivery,
  Failover,
  type FailoverRules,
  RequestStream,
  type Target,
} from '@synod/runtime';
import type { ClientPorts } from '../../ports';
import type { Routes } from '../../routing/routes';

/** Time limit of a probe. It outlasts the stream's check for silence. */
const PROBE_TIMEOUT_US = 2_000_000;
/** Time without a message after which a connection to a restarted node counts as one from before the restart. */
const STALE_US = 250_000;

interface TryRules extends Pick<FailoverRules, 'tryTimeoutUs' | 'delivery'> {
  /** Whether a try outlasts `tryTimeoutUs` while the node reports that it works on the request. */
  readonly isPatient?: boolean;
}

/** Sends the requests of one protocol through a `Failover`, over one stream for each node. */
export class FailoverClient<Req extends Message, Res extends Message> {
  private readonly failover: Failover;
  private readonly streams = new Map<string, RequestStream<Req, Res>>();
  /** Streams that were opened with a previous access token, or before a node's restart. Each stream stays open until its pending requests are answered. */
  private readonly retired = new Set<RequestStream<Req, Res>>();
  /** Addresses with a probe in flight. */
  private readonly probed = new Set<string>();
  private readonly stopFollowing: Cancel | undefined;

  constructor(
    private readonly ports: ClientPorts & { readonly routes?: Routes | undefined },
    private readonly protocol: DeclaredProtocol<Req, Res>,
    /** Returns the id of the cluster that this client belongs to. Nodes of other clusters must not execute the client's requests. */
    private readonly clusterId?: () => string | undefined,
    /** Request without an effect. It finds out whether a leader that was down is back, while no call has to wait for that node. */
    probe?: Req,
  ) {
    this.failover = new Failover(ports, probe === undefined ? undefined : (address) => void this.probe(address, probe));
    this.stopFollowing = ports.routes?.onChange((address) => this.reroute(address));
  }

  get closed(): AbortSignal {
    return this.failover.closed;
  }

  /** Sends a request and returns the answer. Throws the errors of `Failover.run`. */
  ask<const R extends Req>(
    target: Target,
    request: R,
    call: Call,
    { tryTimeoutUs, delivery, isPatient }: TryRules,
  ): Promise<AnswerTo<R>> {
    const { effect } = this.declarationOf(request);
    return this.failover.run(target, call, { effect, tryTimeoutUs, delivery }, (address, timeoutUs) =>
      this.askAt(
        address,
        request,
        timeoutUs,
        call.signal,
        isPatient === true ? call.deadlineUs : undefined,
        delivery,
        call.origin,
      ),
    );
  }

  /** Sends a request to one node, once. Throws the errors of `RequestStream.request` and `checkAnswer`. */
  async askAt<const R extends Req>(
    address: string,
    request: R,
    timeoutUs: number,
    signal?: AbortSignal,
    patientUntilUs?: number,
    delivery?: Delivery,
    origin = this.ports.application,
  ): Promise<AnswerTo<R>> {
    this.closed.throwIfAborted();
    const stream = this.stream(address);
    const { lapses } = stream;
    try {
      const answer = await stream.request(request, {
        timeoutUs,
        patientUntilUs,
        signal,
        delivery,
        origin,
        clusterId: this.clusterId?.(),
      });
      checkAnswer(this.declarationOf(request), request, answer, address);
      return answer as Message as AnswerTo<R>;
    } finally {
      if (stream.lapses > lapses) this.failover.markSilent(address);
      if (stream.isOpen) this.failover.markUp(address);
      else if (this.streams.get(address) === stream) this.markDown(address);
      if (stream.inflight === 0 && this.retired.delete(stream)) stream.close();
    }
  }

  /**
   * Replaces the connection to a node that has restarted. After a power cut, the old one looks open, and a call that tries several such
   * nodes would wait for the silence of each in turn.
   */
  reconnect(address: string): void {
    const stream = this.streams.get(address);
    if (stream === undefined) return;
    this.streams.delete(address);
    this.retire(stream);
    if (this.ports.clock.monotonicUs() - stream.quietSinceUs > STALE_US) stream.close();
  }

  /** Closes all connections. Writes in progress fail with `outcome-unknown`, and reads with `unavailable`. */
  close(): void {
    this.stopFollowing?.();
    this.failover.close();
    for (const stream of [...this.streams.values(), ...this.retired]) stream.close();
  }

  private markDown(address: string): void {
    this.failover.markDown(address);
    this.ports.routes?.suspect(address);
  }

  /** Sends further requests to a node on its new route. A relay may still answer those in progress, but a broken link will not. */
  private reroute(address: string): void {
    const stream = this.streams.get(address);
    this.streams.delete(address);
    this.failover.markUp(address);
    if (stream?.address === address) stream.close();
    else if (stream !== undefined) this.retire(stream);
  }

  private declarationOf(request: Req): RequestDeclaration<Req, Res> {
    return this.protocol.requests[request.kind as Req['kind']];
  }

  private async probe(address: string, request: Req): Promise<void> {
    if (this.probed.has(address)) return;
    this.probed.add(address);
    // Any answer marks the node as up, even an error.
    await Promise.allSettled([this.askAt(address, request, PROBE_TIMEOUT_US)]);
    this.probed.delete(address);
  }

  private retire(stream: RequestStream<Req, Res>): void {
    if (stream.inflight === 0) stream.close();
    else this.retired.add(stream);
  }

  private stream(address: string): RequestStream<Req, Res> {
    const known = this.streams.get(address);
    if (known !== undefined) {
      if (known.token === this.ports.tokens?.token) return known;
      this.retire(known);
    }
    const stream = new RequestStream(this.ports, this.protocol, this.ports.routes?.to(address) ?? address);
    this.streams.set(address, stream);
    return stream;
  }
}
