import { type Group, peerProtocol, ReplicaHost, type ReplicationObserver, type StateMachine } from '@synod/groups';
import { type Ballot, formatBallot, NO_OP, type Value } from '@synod/paxos';
import type { Connection, Transport } from '@synod/runtime';
import type { NodePorts, SimNode } from '@synod/simulation';
import { ReplicaWatcher } from '../../../simulator/src/replica-watcher';
import { PlayWorld } from '../engine/play-world';
import type { Stage } from '../engine/stage';
import type { Traffic } from '../engine/wire';
import type { LogEntry, LogsBoard, Mark, NodeView, Point } from '../model/scene';
import type { Command } from '../model/script';
import { paxosMessageIn, PEER_PROTOCOL, sightPaxos, valueText } from './paxos-sightings';
import { Requests } from './requests';

const PLACES: Readonly<Record<string, Point>> = {
  n1: { x: 50, y: 10 },
  n2: { x: 87, y: 41 },
  n3: { x: 74, y: 89 },
  n4: { x: 26, y: 89 },
  n5: { x: 13, y: 41 },
};
const NODES = Object.keys(PLACES);
/** Time after which the client of a write gives up. A leader waits far longer for a slow disk. */
const WRITE_TIMEOUT_US = 2_500_000;
const INSTANCES_SHOWN = 6;
const OUTCOMES = { applied: 'yes', 'not-leader': 'no', overloaded: 'no', unknown: 'unknown' } as const;

/** State machine without state. The chapters are about the log itself. */
const NO_STATE: StateMachine<undefined> = { load: () => undefined, apply: () => undefined };

/** Contents of one node's disk, as far as the observer has seen them. */
interface Memory {
  promised: string;
  readonly entries: Map<number, LogEntry>;
}

/** One Paxos group of five nodes. Each node runs the production `ReplicaHost`, with its write-ahead log on a simulated disk. */
export class PaxosStage implements Stage {
  readonly world: PlayWorld;
  readonly checks = ['one-command-per-instance', 'acked-is-durable', 'promise-never-decreases'];
  readonly traffic: Traffic = {
    hopMs: 80,
    sight: (protocol, outer) => {
      const message = paxosMessageIn(protocol, outer)?.message;
      return message && sightPaxos(message);
    },
  };
  private readonly nodes: readonly SimNode<Group<undefined>>[];
  private readonly watcher = new ReplicaWatcher();
  private readonly memories = new Map(
    NODES.map((name): [string, Memory] => [name, { promised: '', entries: new Map() }]),
  );
  /** Values of all accept messages, by `proposalName`. A vote does not repeat its value. */
  private readonly proposals = new Map<string, Value>();
  private readonly requests = new Requests();
  /**
   * Pending writes. Each key is a callback that reports the write's outcome as unknown. The value is the process that handles the write;
   * the callback runs if that process crashes.
   */
  private readonly waiting = new Map<() => void, SimNode<unknown>['incarnation']>();

  /** @param proposers nodes that campaign at once. If there is only one, the first picture shows it as the leader. */
  constructor(
    seed: number,
    private readonly proposers: readonly string[],
  ) {
    this.world = new PlayWorld(seed, { datagramProtocols: [PEER_PROTOCOL] });
    this.nodes = NODES.map((name) => this.world.addNode(name, (ports) => this.startReplica(name, ports)));
  }

  async prepare(): Promise<void> {
    for (const node of this.nodes) node.start();
    await this.world.reach('all nodes run', () => this.nodes.every(({ host }) => host !== undefined));
    if (this.proposers.length > 1) return;
    await this.world.reach('a leader', () => this.nodes.every(({ host }) => host?.status().appliedThrough === 1));
    await this.world.run(this.world.now + 200_000);
  }

  observe(): void {
    for (const [giveUp, process] of this.waiting) if (process?.state === 'dead') giveUp();
    for (const { name, host } of this.nodes) {
      const promised = host?.status().promised;
      if (promised !== undefined) this.memory(name).promised = promised.round === 0 ? '' : formatBallot(promised);
    }
  }

  view(): ReturnType<Stage['view']> {
    return {
      nodes: this.nodes.map((node) => this.nodeView(node)),
      boards: [this.logs(), this.requests.board],
      commands: [],
    };
  }

  perform({ target: name = '' }: Command): void {
    const node = this.nodes[NODES.indexOf(name)];
    const { count } = this.requests;
    const value = String.fromCharCode(65 + (count % 26)) + (count < 26 ? '' : Math.floor(count / 26));
    const settle = this.requests.begin(value);
    const answer = (outcome: 'yes' | 'no' | 'unknown'): void => {
      if (!this.waiting.delete(giveUp)) return;
      settle(outcome);
      this.world.note({ topic: `write-${outcome}`, args: { node: name, value } });
    };
    const giveUp = (): void => answer('unknown');
    this.waiting.set(giveUp, node?.incarnation);
    this.world.after(WRITE_TIMEOUT_US, giveUp);
    this.world.note({ topic: 'write', args: { node: name, value } });
    void node?.host?.propose(Buffer.from(value)).then(({ kind }) => answer(OUTCOMES[kind]));
  }

  private async startReplica(name: string, ports: NodePorts): Promise<Group<undefined>> {
    const { world } = this;
    const preferred = world.nowMs < 0 && this.proposers.includes(name);
    const host = await ReplicaHost.open({
      identity: { clusterId: 'playground', nodeId: name, incarnation: name },
      ports: {
        ...ports,
        ...(preferred && this.proposers.length > 1 && this.inStep(ports)),
        transport: this.recordingProposals(ports.transport),
      },
      store: ports.pointStore,
      peerProtocol: peerProtocol(),
      walFolder: 'wal',
      observer: this.observer(name),
      failed: (error) => world.fail(error),
    });
    for (const peer of NODES) host.setPeer(peer, `${peer}:1`);
    const members = NODES.map((nodeId, index) => ({ replicaId: index + 1, nodeId, incarnation: nodeId }));
    const group = host.addGroup({
      bootstrap: { group: 'log', members },
      stateMachine: NO_STATE,
      prefix: Buffer.of(1),
      preferred,
      leadershipChanged: (leads) => world.note({ topic: leads ? 'leads' : 'steps-down', args: { node: name } }),
    });
    host.start();
    return group;
  }

  /** Returns ports with which all proposers tick at the same moments. Their own clocks and random phases would let one of them win unopposed. */
  private inStep({ clock, random }: NodePorts): Pick<NodePorts, 'clock' | 'random'> {
    const { world } = this;
    return {
      clock: { wallMs: () => clock.wallMs(), monotonicUs: () => world.now },
      random: {
        bytes: (length) => random.bytes(length),
        below: (bound) => (world.nowMs < 0 ? 0 : random.below(bound)),
      },
    };
  }

  /** Wraps a transport so that the value of each outgoing accept message is kept in `proposals`. */
  private recordingProposals(transport: Transport): Transport {
    const recording = <Out>(connection: Connection<Out>): Connection<Out> => ({
      ...connection,
      send: (outer) => {
        const message = paxosMessageIn(PEER_PROTOCOL, outer)?.message;
        if (message?.kind === 'accept') this.proposals.set(proposalName(message), message.value);
        return connection.send(outer);
      },
    });
    return {
      connect: (...args) => recording(transport.connect(...args)),
      serve: (protocol, accept) => transport.serve(protocol, (connection) => accept(recording(connection))),
    };
  }

  /** Returns an observer that updates the picture of a node's log, and then runs the simulator's checks. */
  private observer(name: string): ReplicationObserver {
    const { watcher, world } = this;
    const { entries } = this.memory(name);
    const voted = (instance: number, ballot: string, value: Value): void => {
      const known = entries.get(instance);
      if (known === undefined || known.ballot !== undefined) entries.set(instance, { value: valueText(value), ballot });
    };
    return {
      vouched: (group, by, envelope) => {
        const { message } = envelope;
        if (message.kind === 'accepted')
          voted(message.instance, formatBallot(message.ballot), this.proposals.get(proposalName(message)) ?? NO_OP);
        watcher.vouched(group, by, envelope);
      },
      installed: (...seen) => watcher.installed(...seen),
      applied: (group, by, delivery) => {
        entries.set(delivery.instance, { value: valueText(delivery.value) });
        watcher.applied(group, by, delivery);
      },
      recovered: (group, by, records, state) => {
        for (const instance of entries.keys()) if (instance > state.appliedThrough) entries.delete(instance);
        for (const record of records) {
          if (record.kind === 'voted' || record.kind === 'copied-vote')
            voted(record.instance, formatBallot(record.ballot), record.value);
        }
        world.note({ topic: 'recovers', args: { node: name, ballot: formatBallot(state.promised) } });
        watcher.recovered(group, by, records, state);
      },
    };
  }

  private nodeView(node: SimNode<Group<undefined>>): NodeView {
    const machine = this.world.machine(node, 'with-disk');
    const role = node.host?.status().role ?? 'follower';
    const marks: Mark[] = role === 'follower' ? [] : [role];
    return {
      ...machine,
      ...(PLACES[node.name] as Point),
      marks: [...marks, ...machine.marks],
      detail: '',
      verbs: node.host === undefined ? machine.verbs : [...machine.verbs, 'write'],
    };
  }

  private logs(): LogsBoard {
    const last = Math.max(
      INSTANCES_SHOWN,
      ...[...this.memories.values()].flatMap(({ entries }) => [...entries.keys()]),
    );
    const instances = Array.from({ length: INSTANCES_SHOWN }, (_, index) => last - INSTANCES_SHOWN + 1 + index);
    const rows = [...this.memories].map(([node, { promised, entries }]) => ({
      node,
      promised,
      entries: instances.map((instance) => entries.get(instance) ?? null),
    }));
    return { kind: 'logs', instances, rows };
  }

  private memory(name: string): Memory {
    return this.memories.get(name) as Memory;
  }
}

function proposalName({ ballot, instance }: { readonly ballot: Ballot; readonly instance: number }): string {
  return `${formatBallot(ballot)}/${instance}`;
}
