import { type ErrorResponse, mayResend, type RequestProtocol, RequestStream, SynodError } from '@synod/runtime';
import { Backoff } from './backoff';
import type { ClientPorts } from '../ports';

/**
 * Logical destination of a request: a shard, the timestamp oracle or the transaction coordinators. One destination may map to several
 * nodes.
 */
export interface Target {
  /** Name of the destination in error messages, such as `shard 17`. */
  readonly name: string;
  /** Returns the known addresses in the order in which to try them. */
  candidates(): readonly string[];
  /** Whether requests must go to the leader. If false, any node can answer. */
  readonly led: boolean;
  /** Address of the presumed leader, if known. `FailoverClient` maintains it for services that have a leader. */
  leader: string | undefined;
}

export interface AskOptions {
  /** Time limit for the whole request, including retries. */
  readonly timeoutUs: number;
  /** Timeout for one node's answer, after which the client tries the next node. The timeout doubles once all nodes have failed. */
  readonly tryTimeoutUs: number;
  /** Whether it is safe to send the request twice. If true, the client sends the request again after a lost answer. */
  readonly idempotent: boolean;
  /** Whether an idempotent request is also read-only. Such a request never fails with `outcome-unknown`, even if its response is lost. */
  readonly readOnly?: boolean;
}

const PAUSE_MIN_US = 10_000;
/** Maximum pause between retries. With a longer pause, clients would notice a new leader too late. */
const PAUSE_MAX_US = 250_000;
/** Cool-down period before the client uses a node again after a lost connection. Matches the TTL of node registrations. */
const AVOID_US = 10_000_000;
/** Cooldown after a node fails. During it, the client ignores leader hints that point to the node, because they may be stale. */
const DOUBT_US = 2_000_000;
/** Maximum number of token renewals for one request. */
const LOGINS_MAX = 3;

/**
 * Client that tries one node after another until a node answers. It starts with the leader, if known. After all nodes have failed, it
 * pauses and starts over.
 */
export class FailoverClient<Req, Res extends { readonly kind: string }> {
  private readonly streams = new Map<string, RequestStream<Req, Res>>();
  /** Streams that were opened with a previous access token. Each stream stays open until its pending requests are answered. */
  private readonly retired = new Set<RequestStream<Req, Res>>();
  /** Time of the last connection failure, by node. */
  private readonly broken = new Map<string, number>();
  private closed = false;

  constructor(
    private readonly ports: ClientPorts,
    private readonly protocol: RequestProtocol<Req, Res>,
    /** Returns the id of the cluster that this client belongs to. Nodes of other clusters must not execute the client's requests. */
    private readonly clusterId?: () => string | undefined,
  ) {}

  /**
   * Sends a request and returns the answer.
   * @throws {SynodError} `outcome-unknown` if the request may have taken effect; `unavailable` or `overloaded` if no node answered in time;
   * otherwise the error that a node returned
   */
  async ask(target: Target, request: Req, options: AskOptions): Promise<Exclude<Res, ErrorResponse>> {
    const deadlineUs = this.ports.clock.monotonicUs() + options.timeoutUs;
    const backoff = new Backoff(this.ports, PAUSE_MIN_US, PAUSE_MAX_US);
    const tried = new Set<string>();
    let { tryTimeoutUs } = options;
    let lost: SynodError | undefined;
    let last: SynodError | undefined;
    let logins = 0;
    for (;;) {
      if (this.closed) throw lost ?? new SynodError('unavailable', 'the client is closed');
      const leftUs = deadlineUs - this.ports.clock.monotonicUs();
      if (leftUs <= 0) throw lost ?? gaveUp(target, options.timeoutUs, last);
      const address = this.choose(target, tried);
      if (address === undefined) {
        await backoff.pause(leftUs);
        tried.clear();
        tryTimeoutUs *= 2;
        continue;
      }
      tried.add(address);
      const stream = this.stream(address);
      try {
        const timeoutUs = Math.min(tryTimeoutUs, leftUs);
        const response = await stream.request(request, { timeoutUs, clusterId: this.clusterId?.() });
        this.broken.delete(address);
        if (target.led) target.leader = address;
        return response;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        last = error;
        this.learn(target, stream, error);
        if (error.kind === 'unauthenticated' && logins++ < LOGINS_MAX && (await this.renewToken(stream.token, lost)))
          tried.delete(address);
        else if (error.kind === 'overloaded') await backoff.pause(leftUs);
        // A rejection applies to one copy of the request only. An earlier copy may have taken effect.
        else if (!mayResend(error, options)) throw lost ?? error;
        if (error.kind === 'outcome-unknown' && options.readOnly !== true) lost = error;
      } finally {
        if (stream.inflight === 0 && this.retired.delete(stream)) stream.close();
      }
    }
  }

  /** Closes all connections. Writes in progress fail with `outcome-unknown`, and reads with `unavailable`. */
  close(): void {
    this.closed = true;
    for (const stream of [...this.streams.values(), ...this.retired]) stream.close();
  }

  /**
   * Logs in again after a node has rejected a token. Reports whether there is a new token to try.
   * @param lost error to throw if the login service is unavailable; set if an earlier attempt of the request has an unknown outcome
   */
  private async renewToken(rejected: string | undefined, lost: SynodError | undefined): Promise<boolean> {
    try {
      return (await this.ports.tokens?.renewToken(rejected)) !== rejected;
    } catch (failure) {
      if (!(failure instanceof SynodError)) throw failure;
      // An outage of the coordination service must not look like a wrong password.
      if (failure.kind === 'unavailable' || failure.kind === 'overloaded') throw lost ?? failure;
      return false;
    }
  }

  /** Returns the address to try next; undefined if every usable node was tried in this round. */
  private choose(target: Target, tried: ReadonlySet<string>): string | undefined {
    const { leader } = target;
    if (leader !== undefined && !tried.has(leader) && this.brokenForUs(leader) > DOUBT_US) return leader;
    const candidates = target.candidates();
    const usable = candidates.filter((address) => this.brokenForUs(address) > AVOID_US);
    return (usable.length > 0 ? usable : candidates).find((address) => !tried.has(address));
  }

  /** Returns the time since the connection to a node last broke, in microseconds. Returns infinity if no failure is recorded. */
  private brokenForUs(address: string): number {
    return this.ports.clock.monotonicUs() - (this.broken.get(address) ?? -Infinity);
  }

  /** Updates the routing state (node health and known leader) after a request on a stream has failed. */
  private learn(target: Target, { address, isOpen }: RequestStream<Req, Res>, { kind, details }: SynodError): void {
    if (isOpen) this.broken.delete(address);
    else this.broken.set(address, this.ports.clock.monotonicUs());
    if (!target.led) return;
    if (kind === 'not-leader') target.leader = details.hint;
    else if ((kind === 'unavailable' || kind === 'outcome-unknown') && target.leader === address)
      target.leader = undefined;
  }

  private stream(address: string): RequestStream<Req, Res> {
    const known = this.streams.get(address);
    if (known !== undefined) {
      if (known.token === this.ports.tokens?.token) return known;
      if (known.inflight === 0) known.close();
      else this.retired.add(known);
    }
    const stream = new RequestStream(this.ports, this.protocol, address);
    this.streams.set(address, stream);
    return stream;
  }
}

function gaveUp(target: Target, timeoutUs: number, last: SynodError | undefined): SynodError {
  const reason = last === undefined ? 'no node of it is known' : last.message;
  const kind = last?.kind === 'overloaded' ? 'overloaded' : 'unavailable';
  const what =
    timeoutUs > 0
      ? `${target.name} did not answer in ${timeoutUs / 1_000} ms: ${reason}`
      : `the time limit was over before a request to ${target.name} was sent`;
  return new SynodError(kind, what, { cause: last });
}
