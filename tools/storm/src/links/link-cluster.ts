import { spawn } from 'node:child_process';
import { appendFileSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { CertsFolder, type Holder } from '@synod/certificates';
import { eventually } from '@synod/harness';
import { CONSENSUS_NODE_FLAGS, NODE_FLAGS } from '@synod/launcher';
import type { ConnectOptions } from '@synod/sdk';
import { PROGRAMS } from '../machines/cluster';
import type { LinkCase, Roles } from './cases';
import { addressOf, groupOf, type Machine, MACHINES } from './firewall';

const PORTS = {
  consensus: 2_300,
  'storage-shard': 2_500,
  'txn-coordinator': 2_700,
  'mapreduce-master': 2_800,
  'mapreduce-worker': 2_900,
};
type Service = keyof typeof PORTS;

interface Node {
  readonly id: string;
  readonly service: Service;
  readonly machine: Machine;
}

/** Each machine runs every service, except that the third has no master. */
const NODES: readonly Node[] = MACHINES.flatMap((machine) =>
  (Object.keys(PORTS) as Service[])
    .filter((service) => service !== 'mapreduce-master' || machine !== 3)
    .map((service) => ({ id: `${service}-${machine}`, service, machine })),
);
const ENDPOINTS = MACHINES.map((machine) => `${addressOf(machine)}:${PORTS.consensus}`);

/** Cluster of real processes on three machines. It learns of leaders from the logs, which no broken link holds up. */
export class LinkCluster {
  /** Name of the group for each election so far. The oracle and the masters count as groups. */
  readonly elections: string[] = [];
  /** Nodes that have ended. */
  readonly deaths: string[] = [];
  private readonly certs: CertsFolder | undefined;
  private oracle: Machine | undefined;
  private master: Machine | undefined;
  private readonly joinedWorkers = new Set<string>();

  /** @param folder place of the certificates, the logs and the data */
  constructor(
    private readonly folder: string,
    private readonly shape: Pick<LinkCase, 'shards' | 'secure'>,
  ) {
    this.certs = shape.secure && new CertsFolder(path.join(folder, 'certs'));
  }

  get login(): ConnectOptions {
    return { endpoints: ENDPOINTS, ...(this.certs && { certsDir: this.certs.path, user: 'root' }) };
  }

  /** Starts all nodes. They end with the namespaces. */
  async start(): Promise<void> {
    mkdirSync(path.join(this.folder, 'logs'));
    const holders = NODES.map(({ id, service, machine }): Holder => ({
      kind: 'node',
      name: id,
      role: service,
      hosts: [addressOf(machine)],
    }));
    await this.certs?.ensure([...holders, { kind: 'user', name: 'root' }]);
    for (const node of NODES) this.launch(node);
  }

  /** Waits until the cluster has an oracle and a master with all workers, and returns their machines. */
  roles(): Promise<Roles> {
    return eventually('an oracle, a master and the workers', () => {
      const { oracle, master, joinedWorkers } = this;
      return oracle && master && joinedWorkers.size === MACHINES.length && { oracle, master };
    });
  }

  private launch(node: Node): void {
    const args = [
      ...(node.service === 'consensus' ? CONSENSUS_NODE_FLAGS : NODE_FLAGS),
      path.join(PROGRAMS, node.service, 'main.js'),
      ...Object.entries(this.settingsOf(node)).flatMap(([name, value]) => [`--${name}`, value]),
    ];
    const child = spawn(process.execPath, args, { gid: groupOf(node.machine), stdio: ['ignore', 'pipe', 'pipe'] });
    child.on('exit', (code, signal) => this.deaths.push(`${node.id} ended with ${signal ?? code}`));
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => this.logged(node, line));
  }

  private logged({ id, service, machine }: Node, line: string): void {
    appendFileSync(path.join(this.folder, 'logs', `${id}.log`), `${line}\n`);
    if (!line.startsWith('{')) return;
    const { message, event, group, worker } = JSON.parse(line) as Record<string, string | undefined>;
    if (message === 'a worker joined' && worker !== undefined) this.joinedWorkers.add(worker);
    if (message === 'took over the timestamp oracle') {
      this.oracle = machine;
      this.elections.push('oracle');
    }
    if (event !== 'elected') return;
    if (service === 'mapreduce-master') this.master = machine;
    this.elections.push(service === 'storage-shard' ? String(group) : service);
  }

  private settingsOf({ id, service, machine }: Node): Record<string, string> {
    const peerOf = (each: Machine): string => `${addressOf(each)}:${PORTS[service] + 1}`;
    const common = {
      'node-id': id,
      'data-dir': path.join(this.folder, 'data', id),
      listen: `${addressOf(machine)}:${PORTS[service]}`,
      'http-listen': `${addressOf(machine)}:${PORTS[service] + 2}`,
      ...(this.certs && { 'certs-dir': this.certs.path }),
    };
    const client = { ...common, consensus: ENDPOINTS.join(',') };
    switch (service) {
      case 'consensus':
        return {
          ...common,
          'peer-listen': peerOf(machine),
          shards: this.shape.shards ?? '16',
          'initial-cluster': MACHINES.map((each) => `consensus-${each}=${peerOf(each)}`).join(','),
        };
      case 'storage-shard':
        return { ...client, 'peer-listen': peerOf(machine) };
      case 'mapreduce-worker':
        return { ...client, slots: '1' };
      case 'txn-coordinator':
      case 'mapreduce-master':
        return client;
    }
  }
}
