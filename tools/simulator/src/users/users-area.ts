import { RefusalLog } from '@synod/runtime';
import { drawFaultPlan, Nemesis, type NodePorts, World } from '@synod/simulation';
import { Passwords } from '../../../../apps/consensus/src/auth/passwords';
import { AuditLog } from '../../../../apps/consensus/src/auth/security';
import { ConsensusNode } from '../../../../apps/consensus/src/node';
import { addEtcdServices } from '../../../../apps/consensus/src/services/etcd-services';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import { ReplicaWatcher } from '../replica-watcher';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { simulatedServer } from '../simulated-calls';
import { ShortLivedUsers } from './short-lived-users';

const MEMBERS = ['n1', 'n2', 'n3'].map((nodeId) => ({ nodeId, address: `${nodeId}:2379` }));
/** Length of the phase in which clients work and faults are injected. */
const WORK_US = 2_000_000;

/** Simulates the users of a secure consensus service. Clients and faults start before the cluster has bootstrapped. Never rejects. */
export function runUsersSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new UsersArea(options));
}

class UsersArea {
  private readonly world: World;
  private readonly nemesis: Nemesis;
  private readonly watcher: ReplicaWatcher;
  private readonly run: SeedRun<NodePorts>;
  private leader: string | undefined;

  constructor(options: SeedOptions) {
    const servers = MEMBERS.map(({ nodeId }) => nodeId);
    const plan = drawFaultPlan(options.seed, { servers, horizonUs: WORK_US, datagramProtocols: DATAGRAM_PROTOCOLS });
    const world = (this.world = new World({ ...options, shape: plan.shape }));
    const nemesis = (this.nemesis = new Nemesis(world, plan, { leader: () => this.leader }));
    this.watcher = new ReplicaWatcher();
    const tally = { acknowledged: 0, unknown: 0, failed: 0 };
    const addresses = MEMBERS.map(({ address }) => address);
    this.run = new SeedRun({
      world,
      nemesis,
      tally,
      workloads: [new ShortLivedUsers(addresses, tally)],
      thinkUsMax: 500_000,
      patienceUs: 60_000_000,
      acknowledgedMin: 30,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, nemesis, run } = this;
    for (const { nodeId, address } of MEMBERS)
      world.addNode(nodeId, (ports) => this.startMember(nodeId, address, ports)).start();
    const client = world.addNode<NodePorts>('client', (ports) => ports, { role: 'client' });
    client.start();
    await run.until('client-started', () => client.host !== undefined);
    nemesis.start();
    run.startClients([client.host]);
    await world.run(world.now + WORK_US);
    nemesis.heal();
    await run.endClients();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.watcher.leaderChanges, states });
  }

  private async startMember(nodeId: string, address: string, ports: NodePorts): Promise<ConsensusNode> {
    const node = await ConsensusNode.start({
      nodeId,
      incarnation: `${nodeId}-disk`,
      joined: false,
      initialMembers: MEMBERS,
      advertised: { address },
      ports,
      store: ports.store,
      peerTransport: ports.transport,
      clientTransport: ports.transport,
      security: { audit: new AuditLog(ports.log, nodeId), refusals: new RefusalLog(ports.log, ports.clock) },
      failed: (error) => this.world.fail(error),
      observer: this.watcher,
      logLimits: drawLogLimits(this.world.seed),
    });
    node.tasks.add({ lead: () => void (this.leader = nodeId) });
    addEtcdServices(simulatedServer(ports), node, new Passwords(4));
    return node;
  }
}
