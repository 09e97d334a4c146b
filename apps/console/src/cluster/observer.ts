import { setTimeout as pause } from 'node:timers/promises';
import { readQuotas, readUsage, USAGE_DEADLINE_MS } from '@synod/accounts';
import { serviceDefinition } from '@synod/messages';
import {
  brokenLinks,
  type CutOffMember,
  cutOffMembers,
  groupLinks,
  sickMachines,
  type PasswordCredentials,
  type Quota,
  readStoreState,
  withAge,
} from '@synod/metadata';
import type { GrpcChannels } from '@synod/rpc';
import { SynodError, systemClock } from '@synod/runtime';
import type { NodeAddress } from '@synod/sdk';
import type { ClusterView, Examination, Health, LinkGroupView } from '../api';
import { shownName } from '../byte-text';
import { Connection, type Target } from '../connection';
import { failureOf, isKind } from '../failure';
import { Events } from './events';
import { type Doctor, Examinations } from './examinations';
import { History } from './history';
import { type Layout, readLayout } from './layout';
import { type KnownNode, nameOf, Roster } from './roster';
import { type Measurement, UsageMeter } from './usage-meter';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const HEALTH = serviceDefinition('grpc.health.v1.Health');
const NODE = serviceDefinition('synod.node.v1.Node');

/** Time that a poll waits for fresh answers. Late answers appear in the next poll, so an unresponsive node never blocks the page. */
const LOOK_MS = 400;
/** Time after which a node that does not answer counts as silent. */
const SILENCE_MS = 2_500;
/** Pause before the console asks again for measurements that were refused. Nodes log each refusal. */
const REFUSED_MS = 30_000;
/** Time after a poll for which measurements are shown without asking the nodes, which check the visitor's right. */
const VERDICT_MS = 2_000;
/** Maximum time between two polls whose differences are reported as events. After a longer gap, the time of a change is unknown. */
const ATTENTION_MS = 15_000;
/** Pause between two reads of the quotas. The nodes update their use no more often. */
const QUOTAS_MS = 2_000;

/** One session's view of the cluster. The observer queries the cluster only when the page polls, and with the visitor's permissions. */
export class Observer {
  readonly connection: Connection;
  readonly usage = new UsageMeter(systemClock, () => this.measureUsage());
  private roster = new Roster();
  private history = new History();
  private events = new Events();
  private readonly examinations = new Examinations(systemClock);
  private layout: Layout | undefined;
  /** Members that ran without a registration at the latest search. */
  private cutOff: readonly CutOffMember[] = [];
  /** Namespaces that have used up their quotas, and the time from which to ask again. */
  private full: { readonly namespaces: string[]; readonly dueMs: number } = { namespaces: [], dueMs: 0 };
  /** Error of the latest attempt to read the layout. */
  private failure: unknown;
  /** Result of the cluster's latest check of whether the visitor has the `operate` permission. */
  private verdict: 'none' | 'admitted' | { readonly refusal: unknown; readonly atMs: number } = 'none';
  private lookedMs = 0;
  /** Whether `layout` is recent enough to compare the next layout with it. */
  private isComparable = false;
  /** Pending requests by name. At most one request per name is in flight. */
  private readonly asking = new Map<string, Promise<void>>();

  /** @param planned returns the nodes of a development cluster, which the console knows even if the cluster is down */
  constructor(
    private readonly target: Target,
    channels: GrpcChannels,
    private readonly credentials: PasswordCredentials | undefined,
    private readonly planned: () => readonly NodeAddress[],
  ) {
    this.connection = new Connection(target, channels, credentials, () => this.answering());
  }

  get isOperator(): boolean {
    return this.verdict === 'admitted';
  }

  check(): Promise<unknown> {
    return this.connection.client();
  }

  rest(): void {
    this.connection.close();
  }

  /**
   * Refreshes and returns the cluster's state.
   * @throws {SynodError} `unauthenticated` if the cluster no longer accepts the visitor
   */
  async look(): Promise<ClusterView> {
    await this.refresh();
    const { clusterId, shards = [], ring = [], moves = [], movesPaused = false } = this.layout ?? {};
    // Without a majority, requests wait until a node refuses further ones. That is no overload.
    const lacksMajority = this.lacksMajority();
    return {
      ...{ user: this.credentials?.user, clusterId, shards, ring, moves, movesPaused },
      backups: (this.layout?.backups ?? []).map((backup) => withAge(backup, Date.now())),
      lacksBackup: this.layout?.lacksBackup ?? false,
      brokenLinks: this.brokenLinks(),
      sick: this.sick(),
      fullNodes: this.fullNodes(),
      fullNamespaces: this.full.namespaces,
      lacksMajority,
      outage: this.outage(),
      problemCount: this.isOperator ? this.examinations.problemCount(this.outage()) : 0,
      failure: this.failure === undefined ? undefined : failureOf(this.failure),
      restricted: typeof this.verdict === 'object',
      nodes: this.roster.list().map(({ name, service: role, nodeId: id, address, health, vitals }) => {
        const shown = vitals && { ...vitals, overloaded: vitals.overloaded && !lacksMajority };
        return { name, role, id, address, health, vitals: health === 'silent' ? undefined : shown, actions: [] };
      }),
      events: this.events.newestFirst(Date.now()),
    };
  }

  /** @throws {SynodError} `permission-denied` if the visitor may not see measurements */
  async measurements(): Promise<History> {
    if (this.verdict === 'none' || Date.now() - this.lookedMs > VERDICT_MS) await this.refresh();
    if (typeof this.verdict === 'object') throw this.verdict.refusal;
    return this.history;
  }

  /** Returns the doctor's findings. @throws {SynodError} `permission-denied` if the visitor may not see measurements */
  async examination(doctor: Doctor): Promise<Examination> {
    await this.measurements();
    return this.examinations.current(this.state(), async () => {
      const outage = this.outage();
      const silent = this.silent();
      const visitor = await this.visitor();
      return { ...(await doctor(this.target, visitor, silent)), isRoot: visitor.isRoot, outage, atMs: Date.now() };
    });
  }

  /** Returns the quotas that the visitor may see, fullest first. */
  async quotas(): Promise<Quota[]> {
    const { etcd } = await this.connection.client();
    return readQuotas(this.connection.nodes, await readStoreState(etcd));
  }

  /** Returns the nodes that have the given role. Reads the cluster's layout first if it is not known yet. */
  async nodesOf(role: NodeAddress['service']): Promise<KnownNode[]> {
    if (this.layout === undefined) await this.ask('layout', () => this.readLayout());
    if (this.layout === undefined) throw this.failure;
    return this.roster.list().filter(({ service }) => service === role);
  }

  /** @throws {SynodError} `not-found` */
  async node(name: string): Promise<KnownNode> {
    if (this.roster.find(name) === undefined) await this.refresh();
    const node = this.roster.find(name);
    if (node === undefined) throw new SynodError('not-found', 'the cluster has no such node');
    if (node.address === '') throw new SynodError('unavailable', `${node.nodeId} does not run`);
    return node;
  }

  private async measureUsage(): Promise<Measurement> {
    const { etcd } = await this.connection.client();
    const nodes = this.connection.nodesWith({ deadlineMs: USAGE_DEADLINE_MS });
    return { report: await readUsage(nodes, await readStoreState(etcd)), atMs: Date.now() };
  }

  private async visitor(): Promise<Parameters<Doctor>[1]> {
    if (this.credentials === undefined) return { token: undefined, isRoot: true };
    const { etcd } = await this.connection.client();
    // Without a majority the roles cannot be read, and the doctor is needed most.
    const user =
      this.failure === undefined ? await etcd.read(AUTH.UserGet, { name: this.credentials.user }) : undefined;
    return { token: etcd.token, isRoot: user?.roles.includes('root') === true };
  }

  /** Returns a text that changes whenever the doctor's findings probably do. */
  private state(): string {
    const nodes = this.roster.list().map(({ health, vitals }) => [health, vitals?.overloaded === true]);
    const full = [this.fullNodes(), this.full.namespaces];
    return JSON.stringify([nodes, this.layout?.registered.length, full, this.outage(), this.sick()]);
  }

  /** Returns the part of the state whose change makes earlier findings wrong. Readiness and load change too often for that. */
  private outage(): string {
    return JSON.stringify([this.silent().map(({ name }) => name), this.brokenLinks(), this.lacksMajority()]);
  }

  private silent(): KnownNode[] {
    return this.roster.list().filter(({ health }) => health === 'silent');
  }

  /** Reports whether half of the members are silent, and no member passes its health check. */
  private lacksMajority(): boolean {
    const members = this.roster.list().filter(({ service }) => service === 'consensus');
    const silentCount = members.filter(({ health }) => health === 'silent').length;
    return silentCount > 0 && 2 * silentCount >= members.length && !members.some(({ health }) => health === 'up');
  }

  private fullNodes(): string[] {
    return (this.layout?.registered ?? []).filter(({ full }) => full === true).map(({ nodeId }) => nodeId);
  }

  private sick(): string[] {
    const registered = this.failure === undefined ? (this.layout?.registered ?? []) : [];
    return sickMachines(registered).flatMap(({ host, nodes }) => host ?? nodes.map(({ nodeId }) => nodeId));
  }

  private brokenLinks(): LinkGroupView[] {
    // An old layout may name links that work again.
    if (this.layout === undefined || this.failure !== undefined) return [];
    const { registered } = this.layout;
    const isRegistered = (member: CutOffMember): boolean => registered.some((node) => nameOf(node) === nameOf(member));
    const running = [...registered, ...this.cutOff.filter((member) => !isRegistered(member))];
    return groupLinks(brokenLinks(running)).map(({ hosts, links }) => ({
      hosts,
      links: links.map(({ ends: [first, second], via }) => ({ nodes: [first.nodeId, second.nodeId], via })),
    }));
  }

  private answering(): KnownNode[] {
    return this.roster.list().filter(({ health }) => health !== 'silent');
  }

  private async refresh(): Promise<void> {
    if (Date.now() - this.lookedMs > ATTENTION_MS) {
      this.isComparable = false;
      // The user may have lost the right meanwhile.
      if (this.isOperator && this.credentials !== undefined) this.verdict = 'none';
      for (const node of this.roster.list()) node.health = 'unknown';
    }
    this.lookedMs = Date.now();
    this.roster.expect(this.planned(), this.lookedMs);
    const probe = (nodes: readonly KnownNode[]) => Promise.all(nodes.map((node) => this.probe(node)));
    const newcomers = (): KnownNode[] => this.roster.list().filter(({ health }) => health === 'unknown');
    // Nothing may hang on a question that is still open from an earlier look, or a silent node would collect a callback for each look.
    const layout =
      this.asking.has('layout') || this.ask('layout', () => this.readLayout()).then(() => probe(newcomers()));
    const done = new AbortController();
    await Promise.race([
      Promise.all([layout, probe(this.roster.list())]),
      pause(LOOK_MS, undefined, { signal: done.signal }),
    ]).finally(() => done.abort());
    if (isKind(this.failure, 'unauthenticated')) throw this.failure;
  }

  private ask(name: string, question: () => Promise<void>): Promise<void> {
    const asked = this.asking.get(name) ?? question().finally(() => this.asking.delete(name));
    this.asking.set(name, asked);
    return asked;
  }

  private async readLayout(): Promise<void> {
    try {
      const { etcd } = await this.connection.client();
      const layout = await readLayout(etcd);
      if (this.layout?.clusterId !== undefined && this.layout.clusterId !== layout.clusterId) this.meetNewCluster();
      if (this.isComparable) this.events.shardsChanged(this.layout?.shards ?? [], layout.shards, Date.now());
      this.roster.update(layout, this.planned(), Date.now());
      [this.layout, this.failure, this.isComparable] = [layout, undefined, true];
      // The search waits for members that are down, which must not delay the layout.
      if (!this.asking.has('cut off')) void this.ask('cut off', () => this.findCutOff(layout, etcd.token));
      if (Date.now() >= this.full.dueMs) void this.ask('quotas', () => this.findFullNamespaces(layout));
    } catch (error) {
      this.failure = error;
    }
  }

  private async findCutOff({ consensus, registered }: Layout, token: string | undefined): Promise<void> {
    const search = { channels: this.connection.channels, endpoints: this.target.endpoints, token };
    this.cutOff = await cutOffMembers(consensus, registered, search).catch(() => []);
    for (const member of this.cutOff) {
      const node = this.roster.find(nameOf(member));
      if (node?.address === '' && !member.isPeerAddress) node.address = member.address;
    }
  }

  private async findFullNamespaces({ store }: Layout): Promise<void> {
    try {
      const full = (await readQuotas(this.connection.nodes, store)).filter((each) => each.usedBytes >= each.limitBytes);
      this.full = { namespaces: full.map(({ namespace }) => shownName(namespace)), dueMs: Date.now() + QUOTAS_MS };
    } catch (error) {
      // A namespace stays full while no node answers.
      this.full = isKind(error, 'permission-denied')
        ? { namespaces: [], dueMs: Date.now() + REFUSED_MS }
        : { ...this.full, dueMs: Date.now() + QUOTAS_MS };
    }
  }

  /** Resets the connection and all state when a different cluster appears at the same addresses. Its nodes would reject the old client. */
  private meetNewCluster(): void {
    this.connection.close();
    [this.roster, this.history, this.events, this.isComparable] = [new Roster(), new History(), new Events(), false];
  }

  private async probe(node: KnownNode): Promise<void> {
    if (this.asking.has(node.name)) return;
    await this.ask(node.name, async () => {
      const health = await this.healthOf(node);
      this.events.healthChanged(node.nodeId, node.health, health, Date.now());
      node.health = health;
    });
    const mayAsk = typeof this.verdict !== 'object' || Date.now() - this.verdict.atMs > REFUSED_MS;
    const question = `vitals of ${node.name}`;
    if (node.health !== 'silent' && mayAsk && !this.asking.has(question))
      await this.ask(question, () => this.readVitals(node));
  }

  /** Requests a node's health. The request needs no permission, and works without a majority of consensus members. */
  private healthOf({ name, address, service }: KnownNode): Promise<Health> {
    const options = { deadlineMs: SILENCE_MS, serverRole: service };
    return this.connection.channels.callUnary(address, HEALTH.Check, {}, options).then(
      ({ status }) => (status === 'SERVING' ? 'up' : 'not-ready'),
      async (): Promise<Health> => {
        if (service !== 'consensus' || address !== '') return 'silent';
        // A member without a known address may run, which only the search shows.
        await this.asking.get('cut off');
        return this.cutOff.some((member) => nameOf(member) === name) ? 'not-ready' : 'silent';
      },
    );
  }

  private async readVitals(node: KnownNode): Promise<void> {
    try {
      const vitals = await this.connection.nodes.call(node, NODE.GetVitals, { afterMs: node.sampledMs });
      const [nowMs, newest] = [Date.now(), vitals.samples.at(-1)];
      this.verdict = 'admitted';
      this.history.add(node.name, vitals.samples, nowMs - Number(vitals.nowMs), nowMs);
      this.events.reported(node.nodeId, vitals);
      node.sampledMs = Number(newest?.timeMs ?? node.sampledMs);
      node.vitals = {
        release: vitals.release,
        startedMs: Number(vitals.startedMs),
        obstacle: vitals.obstacle,
        overloaded: vitals.overloaded,
        leads: vitals.leadership !== null,
        memoryBytes: Number(vitals.memoryBytes),
        diskFreeBytes: Number(vitals.diskFreeBytes),
        diskTotalBytes: Number(vitals.diskTotalBytes),
        loopDelayMs: newest?.loopDelayMs ?? node.vitals?.loopDelayMs,
      };
    } catch (error) {
      node.vitals = undefined;
      if (isKind(error, 'permission-denied')) this.refused(error);
      if (isKind(error, 'unauthenticated') && this.isOperator) this.verdict = 'none';
    }
  }

  /** Forgets all measurements, because the visitor has no right to them, or no longer has it. */
  private refused(refusal: unknown): void {
    if (typeof this.verdict !== 'object') [this.history, this.events] = [new History(), new Events()];
    this.verdict = { refusal, atMs: Date.now() };
    for (const node of this.roster.list()) Object.assign(node, { vitals: undefined, sampledMs: 0 });
  }
}
