import {
  type Clock,
  type Log,
  type Random,
  RequestStream,
  serveRequests,
  SynodError,
  type Timers,
  type Tracer,
  type Transport,
} from '@synod/runtime';
import { type NodeId, VALUE_BYTES_MAX } from '@synod/groups';
import type { LeaderOperations } from '../leader/leader-operations';
import { forwardProtocol, type LeaderRequest, type LeaderResponse } from '../leader/leader-requests';
import { addsData } from '../state/alarm';
import { decodeCommand } from '../state/command-codec';

/** Maximum number of forwarded requests in progress on this member. It exceeds the sum of what the links of six followers can carry. */
const FORWARDED_INFLIGHT_MAX = 65_536;

/** Error for a connection that broke after a request was sent. The leader may have executed the request. */
export class LinkBroken extends SynodError {
  constructor(cause: SynodError) {
    super('outcome-unknown', cause.message, { cause });
    this.name = 'LinkBroken';
  }
}

/** Connections to the other members, used to send requests to the leader. */
export interface LeaderLink {
  /**
   * Sends a request to the leader.
   * @throws {LinkBroken} if the connection broke after the request was sent
   * @throws {SynodError} see `RequestStream.request`
   */
  ask(leader: NodeId, request: LeaderRequest, timeoutUs: number): Promise<LeaderResponse>;
  /** Reports whether requests do not reach a member, although its heartbeats arrive. */
  cannotCall(member: NodeId): boolean;
  /** Checks the link to a member in the background, because an answer is late. */
  suspect(member: NodeId): void;
}

interface LinkPorts {
  readonly transport: Transport;
  /** Transport whose sockets carry no commands and no log entries. */
  readonly urgentTransport: Transport;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly tracer?: Tracer | undefined;
}

/** Timeout for the probe request that verifies each new connection to the leader. */
const PROOF_TIMEOUT_US = 1_000_000;
/** Request that checks a link. Its padding exceeds a jumbo frame. */
const LINK_CHECK = { request: { kind: 'barrier', padding: Buffer.alloc(10 << 10) }, timeoutUs: 3_000_000 } as const;

/** Connection to one member, with the state of its connectivity probe. */
interface Link {
  readonly stream: RequestStream<LeaderRequest, LeaderResponse>;
  /**
   * Result of probing the connection. Resolves when the remote member first replies. Undefined before the probe starts and after a
   * disconnect.
   */
  probed: Promise<void> | undefined;
}

/** Connections to the other members. Tests each new connection before sending commands. */
export class LeaderLinks implements LeaderLink {
  private readonly protocol = forwardProtocol();
  private readonly links = new Map<NodeId, Link>();
  /** Connections for releases that find the usual connection full. */
  private readonly spares = new Map<NodeId, Link>();
  /** Connections for renewals and read barriers. */
  private readonly urgent = new Map<NodeId, Link>();

  constructor(
    private readonly ports: LinkPorts,
    /** Peer address of each member, by node id. Updated when the members change. */
    private readonly addresses: ReadonlyMap<NodeId, string>,
    /** Prober that runs `answers` and remembers its results. */
    private readonly checks: Pick<LeaderLink, 'cannotCall' | 'suspect'>,
  ) {}

  cannotCall(member: NodeId): boolean {
    return this.checks.cannotCall(member);
  }

  suspect(member: NodeId): void {
    this.checks.suspect(member);
  }

  async ask(leader: NodeId, request: LeaderRequest, timeoutUs: number): Promise<LeaderResponse> {
    try {
      // An urgent request may be repeated, so it need not wait for a probe.
      if (isUrgent(request))
        return await this.linkTo(leader, this.urgent, this.ports.urgentTransport).stream.request(request, {
          timeoutUs,
        });
      return await this.askOn(this.linkTo(leader, this.links), request, timeoutUs);
    } catch (error) {
      if (error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'outcome-unknown'))
        this.checks.suspect(leader);
      if (isUrgent(request) || !isDisplaced(request, error)) throw error;
      return this.askOn(this.linkTo(leader, this.spares), request, timeoutUs);
    }
  }

  private async askOn(line: Link, request: LeaderRequest, timeoutUs: number): Promise<LeaderResponse> {
    if (!line.stream.isOpen) line.probed = undefined;
    await (line.probed ??= this.probe(line));
    try {
      return await line.stream.request(request, { timeoutUs });
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;
      line.probed = undefined;
      throw line.stream.isOpen ? error : new LinkBroken(error);
    }
  }

  private linkTo(member: NodeId, links: Map<NodeId, Link>, transport = this.ports.transport): Link {
    let line = links.get(member);
    const address = this.addresses.get(member);
    if (address === undefined) throw new SynodError('unavailable', `the address of member ${member} is not known`);
    if (line?.stream.address !== address) {
      line?.stream.close();
      // A silent leader is replaced by an election, which ends the requests to it (see `LeaderAccess`).
      const stream = new RequestStream({ ...this.ports, transport }, this.protocol, address, false);
      line = { stream, probed: undefined };
      links.set(member, line);
    }
    return line;
  }

  /** Tests a connection with a request that changes nothing. @throws {SynodError} `unavailable` if the member does not answer */
  private async probe(line: Link): Promise<void> {
    try {
      await line.stream.request({ kind: 'barrier' }, { timeoutUs: PROOF_TIMEOUT_US });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // An error that the member sends also proves that the connection works.
      if (error.kind === 'not-leader' || error.kind === 'overloaded') return;
      line.probed = undefined;
      throw new SynodError('unavailable', error.message, { cause: error });
    }
  }

  /** Reports whether a large request gets any sign of life from a member, on a connection of its own. */
  async answers(member: NodeId): Promise<boolean> {
    const address = this.addresses.get(member);
    if (address === undefined) return false;
    const stream = new RequestStream(this.ports, { ...this.protocol, travelsAlone: true }, address, false);
    const asked = stream.request(LINK_CHECK.request, LINK_CHECK);
    const openedUs = stream.quietSinceUs;
    await Promise.allSettled([asked]);
    stream.close();
    return stream.quietSinceUs > openedUs;
  }

  /** Serves the requests that other members forward to this one. */
  serve(leaderOperations: LeaderOperations): void {
    serveRequests(this.ports, this.protocol, async (request) => leaderOperations.answer(validated(request)), {
      inflightMax: FORWARDED_INFLIGHT_MAX,
      failed: (error) => this.ports.log.error('a forwarded request failed', { error: String(error) }),
    });
  }

  close(): void {
    for (const { stream } of [...this.links.values(), ...this.spares.values(), ...this.urgent.values()]) stream.close();
  }
}

/** Reports whether a request is a renewal or a read barrier. Both are small, and must not wait behind commands. */
function isUrgent({ kind }: LeaderRequest): boolean {
  return kind === 'keep-alive' || kind === 'barrier';
}

/** Reports whether an urgent request or a release was rejected for lack of room. Such a request is sent again, because a lock depends on it. */
export function isDisplaced(request: LeaderRequest, error: unknown): boolean {
  if (!(error instanceof SynodError) || error.kind !== 'overloaded') return false;
  if (request.kind !== 'propose') return isUrgent(request);
  return isRelease(request.command);
}

/** Reports whether a command may release a lock. */
export function isRelease(encoded: Buffer): boolean {
  const { command } = decodeCommand(encoded);
  return (
    command.kind === 'lease-revoke' || command.kind === 'delete-range' || (command.kind === 'txn' && !addsData(command))
  );
}

/**
 * Checks that a forwarded proposal contains a valid command. An invalid command in the log would stop every replica.
 * @throws {SynodError} `corrupt` if the command is invalid
 */
function validated(request: LeaderRequest): LeaderRequest {
  if (request.kind === 'propose') decodeCommand(request.command);
  if (request.kind !== 'propose-all') return request;
  const bytes = request.commands.reduce((sum, { length }) => sum + length, 0);
  if (bytes === 0 || bytes > VALUE_BYTES_MAX) throw new SynodError('corrupt', `a forwarded batch has ${bytes} bytes`);
  for (const command of request.commands) decodeCommand(command);
  return request;
}
