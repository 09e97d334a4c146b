import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { CertsFolder, type Holder } from '@synod/certificates';
import { CONSENSUS_NODE_FLAGS, NODE_FLAGS } from '@synod/launcher';
import { type Flip, remains } from '../faults/bit-flips';
import { Disk, RESERVE_BYTES } from './disk';
import { ENDPOINTS, IP, type MachineName, MACHINES, MEMBERS, NODES, type PlacedNode, STORAGE_NODES } from './layout';
import { createNetwork } from './network';
import { NodeProcess } from './node-process';
import { Operator } from './operator';
import { WallClock } from './wall-clock';

/** Folder of the built programs, seen from the bundle in `dist/tools/storm`. */
export const PROGRAMS = path.join(__dirname, '../../apps');
const HTTP_TIMEOUT_MS = 3_000;
/** Pause between two scrubs of a store, and between two comparisons of replicas. */
export const CHECK_SECONDS = 30;

export interface Machine {
  readonly disk: Disk;
  readonly clock: WallClock;
}

/** Secure cluster of real processes on three machines. */
export class Cluster {
  readonly certs: CertsFolder;
  readonly machines: Readonly<Record<MachineName, Machine>>;
  readonly processes: readonly NodeProcess[];
  readonly operator: Operator;
  /** Bits that the present round has flipped. */
  readonly flips: Flip[] = [];

  /** @param folder place of the certificates, logs and mount points */
  constructor(private readonly folder: string) {
    this.certs = new CertsFolder(path.join(folder, 'certs'));
    this.operator = new Operator(this.certs.path);
    const machine = (name: MachineName): Machine => ({
      disk: new Disk(path.join(folder, 'disks', name)),
      clock: new WallClock(`/dev/shm/clock-${name}`),
    });
    this.machines = { m1: machine('m1'), m2: machine('m2'), m3: machine('m3') };
    this.processes = NODES.map(
      (node) =>
        new NodeProcess(node, {
          args: [
            ...(node.service === 'consensus' ? CONSENSUS_NODE_FLAGS : NODE_FLAGS),
            path.join(PROGRAMS, node.service, 'main.js'),
            ...Object.entries(this.settingsOf(node)).flatMap(([name, value]) => [`--${name}`, String(value)]),
          ],
          environment: {
            PATH: process.env['PATH'],
            SYNOD_CODE_FROM_USERS: 'true',
            ...this.machines[node.machine].clock.environment,
          },
          logFile: path.join(folder, 'logs', `${node.id}.log`),
        }),
    );
  }

  /** Creates the network, the disks and the certificates. */
  async create(roundTripMs: number): Promise<void> {
    mkdirSync(path.join(this.folder, 'logs'));
    await createNetwork(roundTripMs);
    for (const machine of MACHINES) await this.machines[machine].disk.mount();
    const nodes = NODES.map(({ id, service, machine }): Holder => ({
      kind: 'node',
      name: id,
      role: service,
      hosts: [IP[machine]],
    }));
    await this.certs.ensure([...nodes, { kind: 'user', name: 'root' }]);
  }

  /** Starts every process that does not run. */
  start(): void {
    for (const each of this.processes) each.start();
  }

  processesOn(machine: MachineName): NodeProcess[] {
    return this.processes.filter(({ node }) => node.machine === machine);
  }

  dataFolderOf({ id, machine }: PlacedNode): string {
    return path.join(this.machines[machine].disk.folder, id);
  }

  /** Returns the damage that is still in a store, and the moves and repairs that are not finished. */
  async unrepaired(): Promise<string[]> {
    const flips = this.flips.filter(remains).map(({ file, offset }) => `flipped bit at offset ${offset} of ${file}`);
    return [...flips, ...(await this.operator.unfinished())];
  }

  /** Deletes the quarantines of a repaired cluster, as an operator does. From now on, a report of corruption is an error again. */
  forgetDamage(): void {
    this.flips.length = 0;
    for (const { judge } of this.processes) judge.storeBecame('sound');
    for (const folder of STORAGE_NODES.map((node) => this.dataFolderOf(node))) {
      const quarantines = readdirSync(folder).filter((name) => name.startsWith('harmed-'));
      for (const name of quarantines) rmSync(path.join(folder, name), { recursive: true });
    }
  }

  /** Returns the ids of the nodes that do not report that they are ready. */
  async unready(): Promise<string[]> {
    const answers = await Promise.all(NODES.map((node) => this.get(node, '/readyz')));
    return NODES.filter((_, index) => answers[index]?.status !== 200).map(({ id }) => id);
  }

  /** Returns the first consensus member that claims to lead; undefined if none does. */
  leader(): Promise<PlacedNode | undefined> {
    const claims = MEMBERS.map(async (member) => {
      const answer = await this.get(member, '/metrics');
      if (/^synod_group_leader\{.*\} 1$/m.test(answer?.body ?? '')) return member;
      throw new Error(`${member.id} does not lead`);
    });
    return Promise.any(claims).catch(() => undefined);
  }

  /** Returns how far a node's wall clock is ahead, based on the `Date` header of its response; undefined if the node does not respond. */
  async clockOffsetSeconds(node: PlacedNode): Promise<number | undefined> {
    const date = (await this.get(node, '/healthz'))?.date;
    // The header has whole seconds, so it is half a second behind on average.
    return date === undefined ? undefined : Math.round((Date.parse(date) + 500 - Date.now()) / 1_000);
  }

  private get(
    { machine, ports }: PlacedNode,
    page: string,
  ): Promise<{ status: number | undefined; date: string | undefined; body: string } | undefined> {
    const root = this.certs.filesOf({ kind: 'user', name: 'root' });
    const [ca, cert, key] = [this.certs.authorityFiles.cert, root.cert, root.key].map((file) => readFileSync(file));
    const signal = AbortSignal.timeout(HTTP_TIMEOUT_MS);
    return new Promise((resolve) => {
      const silent = (): void => resolve(undefined);
      https
        .get({ host: IP[machine], port: ports.http, path: page, ca, cert, key, signal, agent: false }, (response) => {
          const { statusCode: status, headers } = response;
          text(response).then((body) => resolve({ status, date: headers.date, body }), silent);
        })
        .on('error', silent);
    });
  }

  private settingsOf(node: PlacedNode): Record<string, string | number> {
    const { id, service, machine, ports } = node;
    const common = {
      'node-id': id,
      'data-dir': this.dataFolderOf(node),
      'certs-dir': this.certs.path,
      listen: `${IP[machine]}:${ports.client}`,
      'http-listen': `${IP[machine]}:${ports.http}`,
    };
    const client = { ...common, consensus: ENDPOINTS.join(',') };
    const replica = {
      'peer-listen': `${IP[machine]}:${ports.peer}`,
      'disk-reserve-bytes': RESERVE_BYTES,
      // Replicas compare their states in every round, and log an error if they differ.
      'state-check-seconds': CHECK_SECONDS,
    };
    switch (service) {
      case 'consensus':
        return {
          ...common,
          ...replica,
          shards: 8,
          'founding-storage-nodes': STORAGE_NODES.length,
          'initial-cluster': MEMBERS.map((each) => `${each.id}=${IP[each.machine]}:${each.ports.peer}`).join(','),
          // The history stays bounded, but is much longer than a round, so that no watch falls behind it.
          'auto-compaction-mode': 'revision',
          'auto-compaction-retention': 10_000,
          // A member that was away for some seconds needs a snapshot.
          'snapshot-count': 100,
        };
      case 'storage-shard':
        return { ...client, ...replica, zone: machine };
      case 'txn-coordinator':
        return client;
      case 'mapreduce-master':
        return { ...client, 'job-folders': path.join(this.folder, 'disks') };
      case 'mapreduce-worker':
        return { ...client, slots: 1 };
    }
  }
}
