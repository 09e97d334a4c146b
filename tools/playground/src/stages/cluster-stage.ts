import { shardOf } from '@synod/consistent-hashing';
import { DEFAULT_LOG_LIMITS, type GroupConfiguration } from '@synod/groups';
import { SynodError } from '@synod/runtime';
import type { SimNode } from '@synod/simulation';
import { keyText } from '../../../../apps/storage-shard/src/state/rows/key-text';
import { shardOfGroup } from '../../../../apps/storage-shard/src/state/shard-groups';
import { Fleet } from '../../../simulator/src/elastic/fleet';
import { SimulatedCluster } from '../../../simulator/src/simulated-cluster';
import { PlayWorld } from '../engine/play-world';
import type { Stage } from '../engine/stage';
import type { Traffic } from '../engine/wire';
import type { Account, Board, Mark, NodeView, PlacementBoard, Replica } from '../model/scene';
import type { Command, Verb } from '../model/script';
import { AccountSplit } from './account-split';
import { accountsOn, checkTotal, type Holder, HOLDERS, HOMES, OPENING_BALANCE, type Payment, PAYMENTS } from './bank';
import { type Layout, LAYOUTS } from './cluster-layouts';
import { PEER_PROTOCOL } from './paxos-sightings';
import { Requests } from './requests';

const REPLICAS = 3;

/** Latest known state of an account. */
interface Ledger {
  readonly key: Buffer;
  readonly shard: number;
  /** Log position of the replica from which `account` was read. */
  instance: number;
  account: Account;
}

/** The simulator's whole cluster: production consensus members, storage nodes, coordinators and clients. */
export class ClusterStage implements Stage {
  readonly world: PlayWorld;
  readonly traffic: Traffic;
  readonly checks: readonly string[];
  private readonly layout: Layout;
  private readonly cluster: SimulatedCluster;
  private readonly fleet: Fleet;
  private readonly ledgers = new Map<Holder, Ledger>();
  private readonly requests = new Requests();
  /** Storage nodes that have been asked to give up their replicas. */
  private readonly leaving = new Set<string>();
  private split: AccountSplit | undefined;

  constructor(seed: number, layout: keyof typeof LAYOUTS) {
    this.layout = LAYOUTS[layout];
    this.traffic = this.layout.traffic;
    this.checks = this.layout.checks;
    this.world = new PlayWorld(seed, { datagramProtocols: [PEER_PROTOCOL] });
    const shape = { ...this.layout.shape, clients: 2, logLimits: DEFAULT_LOG_LIMITS, sessionRetentionMs: 600_000 };
    this.cluster = new SimulatedCluster(this.world, shape);
    this.fleet = new Fleet(this.cluster);
  }

  async prepare(): Promise<void> {
    const { cluster, fleet, world } = this;
    cluster.start();
    await world.reach('a healthy cluster', () => cluster.healthy);
    await world.reach('a leader on each node', () => fleet.present.every(({ host }) => host?.replicas.led().length));
    fleet.bootstrapped();
    this.noteMoves();
    for (const holder of HOLDERS) this.ledgers.set(holder, this.openAccount(holder));
    let opened = false;
    void this.pay(0, Object.fromEntries(HOLDERS.map((holder) => [holder, OPENING_BALANCE]))).then(
      () => (opened = true),
    );
    await world.reach('open accounts', () => opened);
    await world.run(world.now + 500_000);
  }

  observe(): void {
    this.followSplit();
    for (const ledger of this.ledgers.values()) this.read(ledger);
    checkTotal(this.accounts());
  }

  view(): ReturnType<Stage['view']> {
    const { places, boards, commands } = this.layout;
    const draw = {
      accounts: (): Board => ({ kind: 'accounts', accounts: this.accounts() }),
      requests: (): Board => this.requests.board,
      placement: (): Board => this.placement(),
    };
    const nodes = Object.entries(places).map(([name, place]) => ({
      ...this.nodeView(this.world.node(name)),
      ...place,
    }));
    return { nodes, boards: boards.map((kind) => draw[kind]()), commands };
  }

  perform({ verb, target: node = '' }: Command): void {
    if (verb === 'transfer' || verb === 'pay') {
      const answer = this.requests.begin(PAYMENTS[verb].name);
      this.pay(verb === 'pay' ? 1 : 0, PAYMENTS[verb].changes).then(
        () => answer('yes'),
        (error: unknown) => answer(expected(error).kind === 'outcome-unknown' ? 'unknown' : 'no'),
      );
    } else if (verb === 'join' || verb === 'leave') {
      this.world.note({ topic: verb, args: { node } });
      this.changeMembership(verb, node);
    } else if (verb === 'split') {
      const { shard, key } = this.ledgers.get('Alice') as Ledger;
      (this.split ??= new AccountSplit(this.cluster, shard, key)).order().catch(expected);
    }
  }

  private followSplit(): void {
    if (this.split === undefined) return;
    this.fleet.bootstrapped();
    const ledger = this.ledgers.get('Alice') as Ledger;
    const shard = this.split.observe(this.world) ?? ledger.shard;
    if (shard !== ledger.shard) this.ledgers.set('Alice', { ...ledger, shard, instance: 0 });
  }

  private changeMembership(verb: 'join' | 'leave', name: string): void {
    const spare = this.fleet.absent.find((node) => node.name === name);
    if (spare !== undefined) return this.fleet.switchOn(spare);
    const toggle = (): unknown => this.leaving.delete(name) || this.leaving.add(name);
    toggle();
    this.cluster.admin[verb === 'leave' ? 'drain' : 'undrain'](name).catch((error: unknown) => {
      expected(error);
      toggle();
    });
  }

  /** Changes balances in one transaction of the real SDK. A conflict is not retried, so that the reader sees the abort. */
  private async pay(client: number, changes: Payment): Promise<void> {
    const touched = [...this.ledgers].filter(([holder]) => changes[holder] !== undefined);
    await this.cluster.clients[client]?.host?.client.transaction(
      async (transaction) => {
        const balances = await Promise.all(touched.map(([, { key }]) => transaction.get(key)));
        for (const [index, [holder, { key }]] of touched.entries())
          transaction.put(key, String(Number(balances[index] ?? 0) + (changes[holder] ?? 0)));
      },
      { attemptsMax: 1 },
    );
  }

  /** Finds a key for an account in a shard that the account's home node leads. The `{tag}` of a key decides its shard. */
  private openAccount(name: Holder): Ledger {
    const home = this.cluster.storage[HOMES[name]];
    const shard = home?.host?.replicas.led()[0]?.[0] ?? 0;
    for (let tag = 0; ; tag++) {
      const key = Buffer.from(`${name}{${tag}}`);
      if (shardOf(key, this.layout.shape.shards) !== shard) continue;
      return { key, shard, instance: 0, account: { name, node: home?.name ?? '', balance: 0, locked: false } };
    }
  }

  /** Updates an account from the replica that has applied most of the shard's log. */
  private read(ledger: Ledger): void {
    for (const { name: node, host } of this.cluster.storage) {
      const replica = host?.replicas.hosts.get(ledger.shard);
      const instance = host?.groups.get(ledger.shard)?.status().appliedThrough ?? 0;
      if (replica?.leads === true) ledger.account = { ...ledger.account, node };
      if (replica === undefined || instance <= ledger.instance) continue;
      const { rows, locks, ownership } = replica.stateMachine;
      if (!ownership.owns(ledger.key)) continue;
      const balance = Number(rows.newest(ledger.key)?.value?.toString() ?? 0);
      ledger.instance = instance;
      ledger.account = { ...ledger.account, balance, locked: locks.intent(keyText(ledger.key)) !== undefined };
    }
  }

  private accounts(): Account[] {
    return [...this.ledgers.values()].map(({ account }) => account);
  }

  private nodeView(node: SimNode<unknown>): Omit<NodeView, 'x' | 'y'> {
    const { cluster, layout, leaving } = this;
    const { name: id } = node;
    if (node.role === 'client') return { id, marks: [], detail: '', verbs: [] };
    if (cluster.absent.has(id)) return { id, marks: ['spare'], detail: '', verbs: ['join'] };
    const machine = this.world.machine(node, id.startsWith('coordinator') ? 'no-disk' : 'with-disk');
    const { detail, locked } = accountsOn(layout.boards.includes('accounts') ? this.accounts() : [], id);
    const marks: Mark[] = [...machine.marks];
    const verbs: Verb[] = [...machine.verbs];
    if (cluster.leader() === id) marks.push('leader');
    // The anchor of a transaction is the shard of its smallest key.
    if (detail.startsWith('Alice')) marks.push('anchor');
    if (locked) marks.push('locked');
    if (leaving.has(id)) {
      marks.push('leaving');
      verbs.push('join');
    } else if (id.startsWith('storage') && this.fleet.present.length - leaving.size > REPLICAS) verbs.push('leave');
    return { id, marks, detail, verbs };
  }

  private placement(): PlacementBoard {
    const shards = [...this.fleet.members.configurations].map(([group, { members }]) => ({
      shard: shardOfGroup(group) ?? 0,
      members,
    }));
    shards.sort((a, b) => a.shard - b.shard);
    const rows = this.cluster.storage.map(({ name: node, host }) => ({
      node,
      replicas: shards.map(({ shard, members }): Replica | null => {
        const member = members.find(({ nodeId }) => nodeId === node);
        if (member === undefined) return null;
        const role = member.learner ? 'learner' : host?.replicas.leads(shard) ? 'leader' : 'voter';
        return { role, moved: member.replicaId > REPLICAS };
      }),
    }));
    return { kind: 'placement', rows };
  }

  /** Reports each membership change of a shard to the page as a note. */
  private noteMoves(): void {
    const { members: watcher } = this.fleet;
    const known = new Map(watcher.configurations);
    watcher.onChange(() => {
      for (const [group, after] of watcher.configurations) {
        for (const { topic, node } of changesBetween(known.get(group) ?? after, after))
          this.world.note({ topic, args: { node, shard: shardOfGroup(group) ?? 0 } });
        known.set(group, after);
      }
    });
  }
}

function* changesBetween(before: GroupConfiguration, after: GroupConfiguration) {
  const inside = ({ members }: GroupConfiguration, id: number) => members.find(({ replicaId }) => replicaId === id);
  for (const { replicaId, nodeId: node = '', learner } of after.members) {
    const earlier = inside(before, replicaId);
    if (earlier === undefined) yield { topic: 'learner-added', node } as const;
    else if (earlier.learner !== learner) yield { topic: learner ? 'demoted' : 'promoted', node } as const;
  }
  for (const { replicaId, nodeId: node = '' } of before.members)
    if (inside(after, replicaId) === undefined) yield { topic: 'removed', node } as const;
}

/** Returns the error if it is a `SynodError`, which clients must expect. Rethrows any other error, which ends the run. */
function expected(error: unknown): SynodError {
  if (error instanceof SynodError) return error;
  throw error;
}
