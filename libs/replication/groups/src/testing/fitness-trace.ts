import { noProbes, silentLog } from '@synod/runtime';
import { SteppedTime } from '@synod/runtime/testing';
import type { GroupConfiguration, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import type { FitnessFlags } from '../links/peer-messages';
import { Fitness } from '../fitness/fitness';
import { reachesLess } from '../fitness/judge';
import type { Probe } from '../service-reach';

const HEARTBEAT_US = 250_000;
const RESEND_US = 200_000;

interface ScriptedPeer {
  isHeard: boolean;
  hasRoute: boolean;
  flags: FitnessFlags;
  /** Length of the peer's log in every group. */
  progress: number;
  /** Number of heartbeats of which one is sent again; 0 if none is. */
  losesEvery: number;
}

/**
 * Runs a script against the fitness of the node `n1`, whose peers, disk and service do what the script says. Blocks are separated by
 * empty lines. Each block contains commands, the line `----`, and their effects with the time. A comment begins with `#`.
 *
 * | command | effect |
 * | --- | --- |
 * | nodes 3 | creates the peers n2 and n3 |
 * | lead g1 g2 | makes n1 the leader of groups in which all nodes vote |
 * | pass 3 | lets 3 s pass, with four heartbeats a second |
 * | silent n2, heard n2 | stops or resumes a peer's heartbeats |
 * | says n2 unfit cutOff=n1,n3 | sets the flags of a peer's heartbeats |
 * | no-route n2, route n2 | breaks or mends the calls to a peer |
 * | lacks timestamps | sets what the service lacks; nothing without a word |
 * | disk hung | sets the disk to `hung`, `slow` or `quick` |
 * | starved 0.5 | gives n1 half a second of patience for its own delays |
 * | log n2 7 | sets the length of a peer's log |
 * | transfers fail | lets all transfers fail |
 * | loses n2 3 | holds up every third heartbeat of a peer; none without a number |
 * | reconnects n2 | replaces the connection to a peer |
 * | cordon | cordons n1 |
 * | doubts members | lets the service ask for a probe of `members`, `oracle` or a peer |
 * | failing-probes members n2 | sets the probes that fail |
 * | show probes | shows the probes from now on |
 * | tells n2 | shows the flags of a heartbeat to a peer |
 * | sick | shows the peers that n1 publishes as sick |
 * | asks n2 | shows what the balancer learns about a peer |
 */
export class FitnessTrace {
  private readonly time = new SteppedTime();
  private output: string[] = [];
  private readonly peers = new Map<NodeId, ScriptedPeer>();
  private readonly groups = new Map<string, HostedGroup<unknown>>();
  private readonly syncTime = { us: 0, stalledUs: 0 };
  private readonly health = { patienceUs: 0 };
  private lacks: string | undefined;
  private isCordoned = false;
  private readonly doubts: Probe[] = [];
  private failingProbes: readonly string[] = [];
  private transfersFail = false;
  private showsProbes = false;
  private readonly fitness = this.createFitness();

  /** Returns a script with the actual effects in place of the expected ones. */
  static async rewrite(script: string): Promise<string> {
    const trace = new FitnessTrace();
    const blocks: string[] = [];
    for (const block of script.trimEnd().split(/\n\n+/)) blocks.push(await trace.block(block));
    return `${blocks.join('\n\n')}\n`;
  }

  private async block(block: string): Promise<string> {
    const head = (block.split(/^----$/m)[0] ?? '').trimEnd().split('\n');
    this.output = [];
    for (const line of head) if (!line.startsWith('#')) await this.execute(line.split(' '));
    return [...head, '----', ...this.output].join('\n');
  }

  private async execute([verb, ...words]: string[]): Promise<void> {
    const [word = '', ...rest] = words;
    const peer = this.peers.get(word) as ScriptedPeer;
    switch (verb) {
      case 'nodes':
        for (let index = 2; index <= Number(word); index++)
          this.peers.set(`n${index}`, { isHeard: true, hasRoute: true, flags: {}, progress: 0, losesEvery: 0 });
        return this.fitness.update();
      case 'lead':
        return words.forEach((name) => this.lead(name));
      case 'pass':
        for (let count = 0; count < (Number(word) * 1e6) / HEARTBEAT_US; count++) await this.heartbeat();
        return;
      case 'silent':
      case 'heard':
        peer.isHeard = verb === 'heard';
        return;
      case 'says':
        peer.flags = Object.fromEntries(rest.map(parseFlag));
        return;
      case 'no-route':
      case 'route':
        peer.hasRoute = verb === 'route';
        return;
      case 'lacks':
        this.lacks = words[0];
        return;
      case 'disk':
        this.syncTime.us = { quick: 0, slow: 700_000, hung: 6_000_000 }[word] ?? NaN;
        this.syncTime.stalledUs = word === 'hung' ? this.syncTime.us : 0;
        return;
      case 'starved':
        this.health.patienceUs = Number(word) * 1e6;
        return;
      case 'log':
        peer.progress = Number(rest[0]);
        return;
      case 'transfers':
        this.transfersFail = word === 'fail';
        return;
      case 'show':
        this.showsProbes = true;
        return;
      case 'loses':
        peer.losesEvery = Number(rest[0] ?? 0);
        return;
      case 'reconnects':
        return this.fitness.table.recordConnection(word);
      case 'cordon':
        this.isCordoned = true;
        return;
      case 'doubts':
        this.doubts.push(word === 'members' || word === 'oracle' ? { kind: word } : { kind: 'peer', nodeId: word });
        return;
      case 'failing-probes':
        this.failingProbes = words;
        return;
      case 'sick': {
        const sick = this.fitness.table.sickPeers().map(({ nodeId, symptom }) => `${nodeId} ${symptom}`);
        return this.note(`sick: ${sick.join(', ') || 'nobody'}`);
      }
      case 'tells':
        return this.note(`to ${word}: ${formatFlags(this.fitness.table.flagsFor(word))}`);
      case 'asks': {
        const mayLead = this.fitness.mayLead(word, this.configuration());
        const less = reachesLess(this.fitness.table, word) ? ', reaches less' : '';
        return this.note(`${word} ${mayLead ? 'may' : 'may not'} lead${less}`);
      }
      default:
        throw new Error(`unknown command ${verb}`);
    }
  }

  private async heartbeat(): Promise<void> {
    const { time, fitness } = this;
    time.nowUs += HEARTBEAT_US;
    for (const [nodeId, peer] of this.peers) {
      if (!peer.isHeard) continue;
      const isLost = peer.losesEvery > 0 && (time.nowUs / HEARTBEAT_US) % peer.losesEvery === 0;
      fitness.received(nodeId, { ...peer.flags, sentUs: time.nowUs - (isLost ? RESEND_US : 0) });
    }
    fitness.update();
    await time.turn();
  }

  private createFitness(): Fitness {
    const { groups, syncTime, health, peers } = this;
    const node = {
      nodeId: 'n1',
      electionTimeoutUs: 1_000_000,
      groups,
      syncTime,
      health,
      room: { lacks: () => undefined },
    };
    return new Fitness(
      { ...this.time.ports, log: silentLog, probes: noProbes },
      {
        ...node,
        peers: () => [...peers.keys()],
        heardAs: (nodeId) => (peers.get(nodeId)?.isHeard === true ? nodeId : undefined),
      },
      {
        lacks: () => this.lacks,
        isCordoned: () => this.isCordoned,
        hasRoute: (nodeId) => peers.get(nodeId)?.hasRoute === true,
        doubts: () => this.doubts.splice(0),
        probe: (probe) => {
          const subject = probe.kind === 'peer' ? probe.nodeId : probe.kind;
          if (this.showsProbes) this.note(`probe ${subject}`);
          return Promise.resolve(!this.failingProbes.includes(subject));
        },
      },
    );
  }

  private configuration(): GroupConfiguration {
    const members = ['n1', ...this.peers.keys()].map((nodeId, at) => ({ replicaId: at + 1, nodeId, learner: false }));
    return { version: 0, highestId: members.length, members };
  }

  private lead(name: string): void {
    const group = {
      leads: true,
      self: { replicaId: 1 },
      configuration: this.configuration(),
      progressOf: (replicaId: number) => this.peers.get(`n${replicaId}`)?.progress,
      quorumBarrier: () => this.note(`confirm ${name}`),
      transferLeadership: (to: NodeId) => {
        this.note(`transfer ${name} to ${to}`);
        group.leads = this.transfersFail;
        return Promise.resolve();
      },
      push: ({ kind }: { kind: string }) => {
        this.note(`${kind} ${name}`);
        group.leads = false;
      },
    };
    this.groups.set(name, group as unknown as HostedGroup<unknown>);
  }

  private note(effect: string): void {
    this.output.push(`${(this.time.nowUs / 1e6).toFixed(2).padStart(6)} s  ${effect}`);
  }
}

function parseFlag(word: string): [string, true | string[]] {
  const [name = '', list] = word.split('=');
  return [name, list?.split(',') ?? true];
}

function formatFlags(flags: FitnessFlags): string {
  const words = Object.entries(flags).map(([name, value]) => (value === true ? name : `${name}=${String(value)}`));
  return words.join(' ') || 'nothing';
}
