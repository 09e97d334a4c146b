import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { credentials, makeGenericClientConstructor, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { builtProgram, freePorts, LoggedProcess, synod, WORKSPACE } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from '../test-cluster';
import { clockOf, type Sample, unpack } from './sample';

export const STORE_NODES = ['consensus-1', 'storage-shard-1', 'storage-shard-2', 'txn-coordinator-1'] as const;
export const LATE_NODE = 'storage-shard-3';
export const JOB_NODES = ['mapreduce-master-1', 'mapreduce-worker-1'] as const;
const NODES = [...STORE_NODES, LATE_NODE, ...JOB_NODES] as const;
type NodeName = (typeof NODES)[number];
const PORTS = ['client', 'http', 'peer'] as const;

/** Commands and connections of a cluster. */
export class Clients {
  private readonly connections = new Map<string | undefined, Promise<Synod>>();

  constructor(
    private readonly endpoint: string,
    private readonly env: Record<string, string>,
  ) {}

  connection(namespace?: string): Promise<Synod> {
    const connection = this.connections.get(namespace) ?? connect({ endpoints: [this.endpoint], namespace });
    this.connections.set(namespace, connection);
    return connection;
  }

  /** Runs a command that must succeed, and returns its output. */
  async synod(...args: string[]): Promise<string> {
    const { code, out, output } = await synod(args, { env: { ...this.env, SYNOD_ENDPOINTS: this.endpoint } });
    if (code !== 0) throw new Error(`synod ${args.join(' ')} has failed: ${output}`);
    return out.toString();
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.connections.values()].map(async (each) => (await each).close()));
  }
}

/** Today's programs on a copy of a sample's folders. */
export class SampleCluster {
  readonly clients: Clients;
  private readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-released-'));
  private readonly processes = new Map<NodeName, LoggedProcess>();
  private readonly env: Record<string, string>;

  private constructor(
    private readonly sample: Sample,
    private readonly ports: readonly number[],
  ) {
    unpack(sample, this.folder);
    this.env = {
      ...clockOf(sample),
      // The job journal opens only with the secret that has encrypted it.
      ...(sample.files.includes('secret') && { SYNOD_SECRET_FILE: this.file('secret') }),
    };
    this.clients = new Clients(this.addressOf('consensus-1', 'client'), this.env);
  }

  static async unpack(sample: Sample): Promise<SampleCluster> {
    return new SampleCluster(sample, await freePorts(PORTS.length * NODES.length));
  }

  /** Returns the path of a backup, an export or another file of the sample. */
  file(name: string): string {
    return path.join(this.folder, 'files', name);
  }

  /** Starts nodes, and waits until they are ready. */
  async start(nodes: readonly NodeName[]): Promise<void> {
    const starts = nodes.map((node) => {
      const program = builtProgram(node.replace(/-\d+$/, ''));
      const started = new LoggedProcess(node, { program, flags: this.flagsOf(node), env: this.env });
      this.processes.set(node, started);
      return started.logged('"ready"');
    });
    await Promise.all(starts);
  }

  async stop(node: NodeName): Promise<void> {
    await this.processes.get(node)?.end('SIGTERM');
  }

  /** Calls the coordinator's service `Store` as a program without the SDK does. */
  async callStore(method: string, request: object): Promise<unknown> {
    const includeDirs = [path.join(WORKSPACE, 'protos')];
    const definitions = loadSync('synod/store/v1/store.proto', { includeDirs, longs: String });
    const Store = makeGenericClientConstructor(definitions['synod.store.v1.Store'] as ServiceDefinition, 'Store');
    const store = new Store(this.addressOf('txn-coordinator-1', 'client'), credentials.createInsecure());
    const call = store[method] as (request: object, done: (error: Error | null, answer: unknown) => void) => void;
    return new Promise((resolve, reject) => {
      call.call(store, request, (error, answer) => (error === null ? resolve(answer) : reject(error)));
    }).finally(() => store.close());
  }

  /**
   * Runs `work` on a new cluster whose store is empty.
   * @param origin whether the coordination keys come from the sample's snapshot
   */
  async withNewCluster(origin: 'empty' | 'snapshot', work: (clients: Clients) => Promise<void>): Promise<void> {
    const place = await Place.find();
    const clients = new Clients(place.endpoint, this.env);
    try {
      if (origin === 'snapshot')
        await clients.synod('snapshot', 'restore', this.file('snapshot'), '--data', place.data, '--consensus', '1');
      await place.start(['--single', '--shards', '2'], { env: this.env });
      await work(clients);
    } finally {
      await clients.close();
      await place.remove();
    }
  }

  async remove(): Promise<void> {
    await this.clients.close();
    await Promise.all([...this.processes.values()].map((each) => each.end('SIGKILL')));
    rmSync(this.folder, { recursive: true });
  }

  private addressOf(node: NodeName, port: (typeof PORTS)[number]): string {
    return `127.0.0.1:${this.ports[PORTS.length * NODES.indexOf(node) + PORTS.indexOf(port)]}`;
  }

  private flagsOf(node: NodeName): string[] {
    const peer = this.addressOf(node, 'peer');
    const flags = ['--node-id', node, '--data-dir', path.join(this.folder, 'nodes', node)];
    flags.push('--listen', this.addressOf(node, 'client'), '--http-listen', this.addressOf(node, 'http'));
    if (node === 'consensus-1')
      return [
        ...flags,
        '--peer-listen',
        peer,
        '--initial-cluster',
        `${node}=${peer}`,
        '--shards',
        `${this.sample.shards}`,
      ];
    if (node.startsWith('storage-shard')) flags.push('--peer-listen', peer);
    if (node === 'mapreduce-master-1') flags.push('--job-folders', this.folder);
    return [...flags, '--consensus', this.addressOf('consensus-1', 'client')];
  }
}
