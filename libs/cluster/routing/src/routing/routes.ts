import { serviceDefinition } from '@synod/messages';
import type { NodeDirectory, NodeRegistration, Service, UnreachableNode } from '@synod/metadata';
import {
  type Cancel,
  type Channels,
  type Clock,
  type Log,
  type Probes,
  relayedAddress,
  SynodError,
  type Timers,
  type TokenSource,
  type Warn,
} from '@synod/runtime';

/** Content of a probe. It exceeds a jumbo frame, so a link that carries only small packets fails the probe. */
const PADDING = Buffer.alloc(10 << 10);
/** Time limit of a probe. It allows for the handshakes of a relayed connection between continents. */
const PROBE_US = 5_000_000;
/** Time for which a direct probe is awaited before, and after, the members are tried. */
const DIRECT_US = 400_000;
/** Least time between two checks of one node. */
const PAUSE_US = 1_000_000;
/** Pause between two checks of a broken link. */
const RECHECK_US = 5_000_000;
/** Number of consensus members that are remembered as relays. */
const MEMBERS_MAX = 7;

export interface RoutePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  /** Channels for the probes. Without them, every node is called directly. */
  readonly channels?: Channels | undefined;
  readonly tokens?: TokenSource | undefined;
  readonly probes?: Probes | undefined;
  readonly isTunnelled?: boolean | undefined;
  /** Tells an application, which has no log, about a relay. */
  readonly warn?: Warn | undefined;
}

type Member = Pick<NodeRegistration, 'nodeId' | 'address'>;
type ProbeEnd = 'echo' | 'refusal' | 'silence';

/** Node whose direct link has failed a check. */
interface BrokenLink {
  readonly node: NodeRegistration;
  /** Member that reaches the node; undefined if none does. */
  readonly member: Member | undefined;
  /** Start of the first check in a row that has found no route, or of the check that has found the member. */
  readonly sinceUs: number;
}

/**
 * Chooses the way to each node: directly, or through the tunnel of a consensus member if the direct link is broken. A failed call only
 * starts a check, and no call waits for one. So a node that is really down is given up as quickly as without relays.
 *
 * Invariant `relay-is-proven`: a connection is relayed only after the node has answered through that member, and has then failed to
 * answer directly. Invariant `routes-return`: it goes directly again as soon as the link passes a check.
 * Source: Alfatafta et al., "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning", OSDI 2020 (Nifty). Differs from
 * the paper: a route has at most one relay, and only a failure makes a node look for one.
 */
export class Routes {
  private readonly brokenLinks = new Map<string, BrokenLink>();
  /** Addresses that are being checked, or were checked a moment ago. */
  private readonly checking = new Set<string>();
  /** Addresses that have not answered directly in the running check. */
  private readonly searching = new Set<string>();
  /** Timer that ends the pause after a check, or starts the next check, by address. */
  private readonly timers = new Map<string, Cancel>();
  /** Addresses of members by id. A member that is cut off from its leader loses its registration, but still relays. */
  private readonly members = new Map<string, string>();
  private readonly listeners = new Set<(address: string) => void>();
  private readonly closing = new AbortController();

  constructor(
    private readonly ports: RoutePorts,
    private readonly directory: Pick<NodeDirectory, 'candidates' | 'onChange'>,
  ) {
    directory.onChange(() => {
      this.rememberMembers();
      // A node without any route may have restarted, or its registration may have expired.
      for (const [address, { member }] of this.brokenLinks) if (member === undefined) this.suspect(address);
    });
  }

  get hasBrokenLinks(): boolean {
    return this.brokenLinks.size > 0;
  }

  /** Whether any node has failed to answer directly, and no member is known to reach it. */
  get lacksRoute(): boolean {
    for (const address of this.searching) if (!this.brokenLinks.has(address)) return true;
    for (const { member } of this.brokenLinks.values()) if (member === undefined) return true;
    return false;
  }

  /** Returns the address to dial for a node. */
  to(address: string): string {
    const member = this.brokenLinks.get(address)?.member;
    return member === undefined ? address : relayedAddress({ node: address, member: member.address });
  }

  /** Returns the time for which a node has answered neither directly nor through a member; 0 if it has a route. */
  lostForUs(address: string): number {
    const link = this.brokenLinks.get(address);
    return link === undefined || link.member !== undefined ? 0 : this.ports.clock.monotonicUs() - link.sinceUs;
  }

  /** Reports whether a node has failed the latest check of its direct link. */
  isBroken(service: Service, nodeId: string): boolean {
    for (const { node } of this.brokenLinks.values())
      if (node.service === service && node.nodeId === nodeId) return true;
    return false;
  }

  /** Returns the nodes without a direct link. One that no member relays to may simply be down. */
  broken(): UnreachableNode[] {
    return [...this.brokenLinks.values()].map(({ node: { service, nodeId }, member }) => ({
      service,
      nodeId,
      ...(member && { via: member.nodeId }),
    }));
  }

  /** Checks the way to a node in the background, because a call may have failed on it. */
  suspect(address: string): void {
    const { channels, isTunnelled } = this.ports;
    if (channels === undefined || isTunnelled === true || this.closing.signal.aborted) return;
    if (this.checking.has(address)) return;
    // A member relays only to registered nodes.
    const node = this.registeredAt(address);
    if (node === undefined) return this.adopt(address, undefined);
    this.checking.add(address);
    void this.search(node).then((link) => this.checked(address, link));
  }

  /**
   * Reports whether most running members cannot connect to a node. A client that reaches a majority of the members may then have no route,
   * although this process has one.
   */
  isHiddenFromMembers(node: NodeRegistration): Promise<boolean> {
    return this.failsForMostMembers((member) => this.echo(node, member, PROBE_US));
  }

  /** Reports whether this process cannot call most running members directly. It may then find no relay to a node that others reach. */
  isCutOffFromMembers(): Promise<boolean> {
    return this.failsForMostMembers((member) => this.echo(member, undefined, PROBE_US));
  }

  registeredAt(address: string): NodeRegistration | undefined {
    return this.directory.candidates().find((node) => node.address === address);
  }

  /** Calls `listener` when `to` gives another answer for an address. */
  onChange(listener: (address: string) => void): Cancel {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  close(): void {
    this.closing.abort();
    for (const cancel of this.timers.values()) cancel();
  }

  private async failsForMostMembers(probe: (member: NodeRegistration) => Promise<ProbeEnd>): Promise<boolean> {
    const members = this.directory.candidates('consensus');
    const ends = await Promise.all(members.map(probe));
    return 2 * ends.filter((end) => end === 'silence').length > members.length;
  }

  /** Checks a broken link again. A relay that works is kept, because a change of the route breaks connections. */
  private async recheck(address: string): Promise<void> {
    const link = this.brokenLinks.get(address);
    if (link?.member === undefined || this.registeredAt(address) === undefined) return this.suspect(address);
    const isDirect = await this.probe(link.node, undefined, PROBE_US);
    // A failure of the relay may have started another check meanwhile.
    if (this.brokenLinks.get(address) === link && !this.checking.has(address))
      this.checked(address, isDirect ? undefined : link);
  }

  private checked(address: string, link: BrokenLink | undefined): void {
    this.searching.delete(address);
    if (this.closing.signal.aborted) return;
    this.adopt(address, link);
    this.after(address, PAUSE_US, () => {
      this.checking.delete(address);
      if (link !== undefined) this.after(address, RECHECK_US - PAUSE_US, () => void this.recheck(address));
    });
  }

  /** Returns undefined if the node answers directly. */
  private async search(node: NodeRegistration): Promise<BrokenLink | undefined> {
    const { clock } = this.ports;
    const sinceUs = clock.monotonicUs() - this.lostForUs(node.address);
    const direct = this.probe(node, undefined, PROBE_US);
    if (await this.within(DIRECT_US, direct)) return undefined;
    this.searching.add(node.address);
    const startUs = clock.monotonicUs();
    const members = [...this.members].flatMap(([nodeId, address]) =>
      address === node.address ? [] : [{ nodeId, address }],
    );
    const found = await firstFound<Member | 'direct'>([
      direct.then((answers) => (answers ? 'direct' : undefined)),
      ...members.map(async (member) => ((await this.probe(node, member, PROBE_US)) ? member : undefined)),
    ]);
    if (found === 'direct') return undefined;
    // The node may have started, or woken up, since the first probe.
    const limitUs = Math.max(DIRECT_US, clock.monotonicUs() - startUs);
    if (found !== undefined && (await this.probe(node, undefined, limitUs))) return undefined;
    return { node, member: found, sinceUs };
  }

  /** Reports whether a node answers on a new connection. */
  private async probe(node: NodeRegistration, member: Member | undefined, limitUs: number): Promise<boolean> {
    const end = await this.echo(node, member, limitUs);
    // A refusal is an answer too. On a relayed connection, it may come from the member.
    return end === 'echo' || (end === 'refusal' && member === undefined);
  }

  private async echo(node: NodeRegistration, member: Member | undefined, limitUs: number): Promise<ProbeEnd> {
    const { channels, tokens, log } = this.ports;
    const token = tokens?.token;
    const address = member ? relayedAddress({ node: node.address, member: member.address }) : node.address;
    const options = {
      deadlineMs: limitUs / 1_000,
      idempotent: true,
      travelsAlone: true,
      serverRole: node.service,
      signal: this.closing.signal,
      ...(token !== undefined && { metadata: { token } }),
    };
    try {
      await channels?.callUnary(address, serviceDefinition('synod.node.v1.Node').Echo, { padding: PADDING }, options);
      return 'echo';
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      log.debug('a probe has failed', { address, error: error.message });
      return error.kind === 'unavailable' || error.kind === 'outcome-unknown' ? 'silence' : 'refusal';
    }
  }

  private adopt(address: string, link: BrokenLink | undefined): void {
    const before = this.brokenLinks.get(address);
    if (link === undefined) this.brokenLinks.delete(address);
    else this.brokenLinks.set(address, link);
    if (before?.member?.address === link?.member?.address) return;
    const { log, probes, warn } = this.ports;
    if (link?.member === undefined) {
      log.info('the connections to a node are no longer relayed', { to: before?.node.nodeId });
      probes?.sometimes('route-direct-again');
    } else {
      const fields = { to: link.node.nodeId, address, via: link.member.nodeId };
      log.warn('a node cannot be reached directly; a consensus member relays the connections', fields);
      warn?.(
        'link-relayed',
        `${fields.to} at ${address} cannot be reached directly, so ${fields.via} relays the calls; check the network`,
      );
      probes?.sometimes('route-relayed');
    }
    for (const listener of this.listeners) listener(address);
  }

  private rememberMembers(): void {
    for (const { nodeId, address } of this.directory.candidates('consensus')) {
      this.members.delete(nodeId);
      this.members.set(nodeId, address);
    }
    for (const nodeId of [...this.members.keys()].slice(0, -MEMBERS_MAX)) this.members.delete(nodeId);
  }

  private after(address: string, delayUs: number, run: () => void): void {
    this.timers.get(address)?.();
    const cancel = this.ports.timers.after(delayUs, () => {
      this.timers.delete(address);
      run();
    });
    this.timers.set(address, cancel);
  }

  /** Returns the result of a probe, or false if it takes longer than `limitUs`. */
  private within(limitUs: number, probe: Promise<boolean>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const cancel = this.ports.timers.after(limitUs, () => resolve(false));
      probe.finally(cancel).then(resolve, reject);
    });
  }
}

/** Returns the first result that is defined; undefined once all searches have ended without one. */
function firstFound<T>(searches: readonly Promise<T | undefined>[]): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const ended = searches.map((search) => search.then((found) => found === undefined || resolve(found)));
    Promise.all(ended).then(() => resolve(undefined), reject);
  });
}
