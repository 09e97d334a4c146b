import {
  type Cancel,
  type Clock,
  type Log,
  OLDEST_STORE_VERSION,
  type Random,
  SynodError,
  type Timers,
  untilNextTick,
} from '@synod/runtime';
import type { LinkReport } from './link-report';
import { nodeCodec, nodeKey, nodesPrefix, prefixRange, type NodeRegistration, type Service } from './metadata';
import type { Coordination, CoordinationEntry } from './port';
import { RangeMirror } from './range-mirror';
import { STORE_VERSION } from './store-records';

/** TTL of a node's registration, in seconds. */
const REGISTRATION_TTL_SECONDS = 10;
/** Interval between lease renewals. All nodes renew at the same ticks, so that the leader confirms its leadership once for many. */
const KEEP_ALIVE_US = 4_000_000;
const RETRY_US = 500_000;
/** Time limit for removing the registration when the node stops. */
const FAREWELL_US = 500_000;

interface RegistryPorts {
  readonly coordination: Coordination;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
}

/**
 * Keeps a node registered in the coordination store until `stop` is called. Another process may have registered the same node id with a
 * different data folder. In that case, this node waits until the other registration ends.
 */
export class Registration {
  private current: NodeRegistration;
  private lease: bigint | undefined;
  private announced = false;
  private stopped = false;
  private cancelNext: Cancel = () => undefined;
  private running: Promise<void> = Promise.resolve();

  constructor(
    private readonly ports: RegistryPorts,
    node: NodeRegistration,
    /** Called when `registered` may have changed. */
    private readonly changed: () => void = () => undefined,
    /** Source of the fields `unreachable` and `sickPeers`, which are read at each renewal. */
    private readonly links?: LinkReport,
  ) {
    this.current = { storeVersion: STORE_VERSION, ...withReachableHttp(node) };
  }

  /** Whether this node's registration in the store is up to date, as far as this node knows. */
  get registered(): boolean {
    return this.announced;
  }

  start(): void {
    this.soon(0);
  }

  /** Updates fields of this node's entry in the service registry. */
  update(change: Partial<Omit<NodeRegistration, 'service' | 'nodeId' | 'incarnation'>>): void {
    this.current = { ...this.current, ...change };
    this.announced = false;
    this.soon(0);
  }

  /** Removes the registration. If the store does not answer soon, the registration expires with its lease. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.cancelNext();
    let cancel: Cancel = () => undefined;
    const late = new Promise<void>((resolve) => (cancel = this.ports.timers.after(FAREWELL_US, resolve)));
    await Promise.race([this.revoke(), late]);
    cancel();
  }

  private async revoke(): Promise<void> {
    await this.running;
    const { lease } = this;
    this.lease = undefined; // A second call of `stop` has nothing left to remove.
    if (lease !== undefined) await this.ports.coordination.revokeLease(lease).catch(ignoreUnreachable);
  }

  private soon(delayUs: number): void {
    if (this.stopped) return;
    this.cancelNext();
    this.cancelNext = this.ports.timers.after(delayUs, () => {
      this.running = this.running.then(() => this.turn()).then(this.changed);
    });
  }

  private async turn(): Promise<void> {
    if (this.stopped) return;
    try {
      if (this.lease !== undefined && (await this.ports.coordination.keepLeaseAlive(this.lease)) <= 0) this.loseLease();
      this.lease ??= await this.ports.coordination.grantLease(REGISTRATION_TTL_SECONDS);
      this.reportLinks();
      if (!this.announced) this.announced = await this.announce(this.lease, this.current);
      this.soon(this.announced ? untilNextTick(this.ports.clock, KEEP_ALIVE_US) : RETRY_US);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // Try again after any error. It is safe to write the same registration twice.
      // A denial means that the lease has expired and another caller has taken its id.
      if (error.kind === 'not-found' || error.kind === 'permission-denied') this.loseLease();
      this.ports.log.debug('the node could not be registered; trying again', { error: error.message });
      this.soon(RETRY_US);
    }
  }

  private reportLinks(): void {
    const found = { unreachable: orAbsent(this.links?.unreachable()), sickPeers: orAbsent(this.links?.sickPeers()) };
    const { unreachable, sickPeers } = this.current;
    if (JSON.stringify(found) === JSON.stringify({ unreachable, sickPeers })) return;
    this.current = { ...this.current, ...found };
    this.announced = false;
  }

  private loseLease(): void {
    this.lease = undefined;
    this.announced = false;
  }

  /**
   * Writes a node's registration to the store. Writes nothing if the node id is already registered with a different data folder.
   * @returns false if the caller must try again
   */
  private async announce(lease: bigint, node: NodeRegistration): Promise<boolean> {
    const key = nodeKey(node.service, node.nodeId);
    const before = (await this.ports.coordination.range(key)).entries[0];
    if (before !== undefined && nodeCodec.decode(before).incarnation !== node.incarnation) {
      this.ports.log.warn('another data folder runs under this node id; waiting for its lease to end', {
        service: node.service,
        nodeId: node.nodeId,
      });
      return false;
    }
    const result = await this.ports.coordination.transaction({
      compare: [{ key, target: 'mod-revision', equals: before?.modRevision ?? 0n }],
      success: [{ kind: 'put', key, value: nodeCodec.encode(node), lease }],
      failure: [],
    });
    return result.succeeded && node === this.current;
  }
}

/** Reports whether a node runs a release that is too old to work beside this one. */
export function isRefused({ storeVersion = 1 }: NodeRegistration): boolean {
  return storeVersion < OLDEST_STORE_VERSION;
}

/**
 * List of the running nodes of one service, or of all services. The list is a local copy and may be outdated. It leaves out refused nodes,
 * so they get neither requests nor replicas.
 */
export class NodeDirectory {
  private readonly mirror: RangeMirror;
  /** Invalid registry entries for which a message has already been logged. */
  private readonly reported = new WeakSet<CoordinationEntry>();

  constructor(
    private readonly ports: Omit<RegistryPorts, 'clock'>,
    service?: Service,
  ) {
    this.mirror = new RangeMirror(ports, prefixRange(nodesPrefix(service)));
  }

  /** Whether the list of nodes is loaded. */
  get ready(): boolean {
    return this.mirror.ready;
  }

  /** Returns the nodes that are known so far, for a caller that looks again later. An empty list proves nothing. */
  candidates(service?: Service): NodeRegistration[] {
    return this.ready ? this.nodes(service) : [];
  }

  /**
   * Returns the running nodes, sorted by service and node id.
   * @throws {SynodError} `unavailable` until the list is loaded
   */
  nodes(service?: Service): NodeRegistration[] {
    return this.mirror
      .entries()
      .flatMap((entry) => this.read(entry) ?? [])
      .filter((node) => service === undefined || node.service === service);
  }

  /**
   * Returns the nodes that the list leaves out because of their release.
   * @throws {SynodError} `unavailable` until the list is loaded
   */
  refusedNodes(): NodeRegistration[] {
    return this.mirror
      .entries()
      .flatMap((entry) => this.decode(entry) ?? [])
      .filter(isRefused);
  }

  /** Reports whether the list leaves out a node because of its release. */
  refuses(service: Service, nodeId: string): boolean {
    const entry = this.mirror.get(nodeKey(service, nodeId));
    const node = entry && this.decode(entry);
    return node !== undefined && isRefused(node);
  }

  find(service: Service, nodeId: string): NodeRegistration | undefined {
    const entry = this.mirror.get(nodeKey(service, nodeId));
    return entry === undefined ? undefined : this.read(entry);
  }

  onChange(listener: () => void): Cancel {
    return this.mirror.onChange(listener);
  }

  /** Calls `listener` when a node replaces its registration before the old lease has ended, as it does after a crash. */
  onRestart(listener: (node: NodeRegistration) => void): Cancel {
    const leasesNow = () => new Map(this.mirror.entries().map(({ key, lease }) => [key.toString('latin1'), lease]));
    let leases = this.ready ? leasesNow() : new Map<string, bigint>();
    return this.onChange(() => {
      for (const entry of this.mirror.entries()) {
        const earlier = leases.get(entry.key.toString('latin1')) ?? entry.lease;
        const node = earlier === entry.lease ? undefined : this.read(entry);
        if (node !== undefined) listener(node);
      }
      leases = leasesNow();
    });
  }

  /** Waits until `find` returns a value. Calls it with the running nodes, first immediately and then after every change. */
  waitFor<T>(find: (nodes: NodeRegistration[]) => T | undefined, service?: Service): Promise<T> {
    return this.mirror.waitFor(() => find(this.nodes(service)));
  }

  close(): void {
    this.mirror.close();
  }

  private read(entry: CoordinationEntry): NodeRegistration | undefined {
    const node = this.decode(entry);
    return node === undefined || isRefused(node) ? undefined : node;
  }

  /**
   * Decodes the registration of a node. Returns undefined if the registration is invalid, so that one invalid entry does not hide the other
   * nodes.
   */
  private decode(entry: CoordinationEntry): NodeRegistration | undefined {
    try {
      const node = nodeCodec.decode(entry);
      // Permissions protect only the key. So a worker could describe itself as a storage node in the value.
      if (entry.key.equals(nodeKey(node.service, node.nodeId))) return node;
      throw new SynodError('corrupt', `metadata key ${JSON.stringify(entry.key.toString())} describes another node`);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (!this.reported.has(entry)) this.ports.log.error(error.message);
      this.reported.add(entry);
      return undefined;
    }
  }
}

/** Replaces a wildcard host of the HTTP address, such as `0.0.0.0`, with the host that the node advertises. */
function withReachableHttp(node: NodeRegistration): NodeRegistration {
  const port = /^(?:0\.0\.0\.0|\[[0:]+\])(:\d+)$/.exec(node.httpAddress ?? '')?.[1];
  return port === undefined ? node : { ...node, httpAddress: node.address.replace(/:\d+$/, port) };
}

function orAbsent<T>(list: readonly T[] | undefined): readonly T[] | undefined {
  return list?.length === 0 ? undefined : list;
}

function ignoreUnreachable(error: unknown): void {
  if (!(error instanceof SynodError)) throw error;
}
