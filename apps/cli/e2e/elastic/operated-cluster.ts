import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, succeeds, synod, WORKSPACE, TEST_SHARDS } from '@synod/harness';
import {
  addressesOf,
  type ClusterPlan,
  type ClusterShape,
  DEFAULT_SHAPE,
  listedPorts,
  planCluster,
  planStorageNode,
  portCount,
  securePlan,
  Supervisor,
  type SupervisorEvent,
  withProcess,
} from '@synod/launcher';
import { type Service, SERVICES } from '@synod/metadata';
import { clientTlsFiles } from '@synod/rpc';
import { type Client, openClient } from '@synod/sdk';
import { PreviousRelease } from './previous-release';
import { SteadyLoad } from './steady-load';

export type Release = 'previous' | 'present';

const SHAPE = { ...DEFAULT_SHAPE, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const READY_MS = 100_000;

/**
 * Runs `operate` on a new cluster while `SteadyLoad` writes to it. Fails if a request fails, a write is lost, or a process exits
 * unexpectedly.
 */
export async function operating(
  {
    shape: extra,
    release = 'present',
    mode = 'plain',
    shards = TEST_SHARDS,
  }: { shape?: Partial<ClusterShape>; release?: Release; mode?: 'plain' | 'secure' } & Pick<ClusterPlan, 'shards'>,
  operate: (cluster: OperatedCluster, load: SteadyLoad, client: Client) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-operated-'));
  const shape = { ...SHAPE, ...extra };
  const plain = { ...planCluster(shape, listedPorts(await freePorts(portCount(shape)))), shards };
  const plan = mode === 'secure' ? await securePlan(plain, folder) : plain;
  const cluster = new OperatedCluster(plan, folder);
  let client: Client | undefined;
  try {
    await cluster.restart(cluster.ids(), release);
    const tls = plan.security && clientTlsFiles(plan.security.certsDir, 'root');
    client = await openClient({ endpoints: addressesOf(plan, 'consensus'), tls });
    const load = new SteadyLoad(client);
    await load.progress();
    await operate(cluster, load, client);
    await load.verify();
    expect(cluster.crashes).toEqual([]);
  } finally {
    await client?.close();
    await cluster.remove();
  }
}

/** Cluster of real processes for tests. Each process runs either the present or the previous release. */
export class OperatedCluster {
  readonly supervisor: Supervisor;
  readonly crashes: SupervisorEvent[] = [];
  /**
   * Folder of the service programs. It must be inside the workspace, or the previous release's programs would not find their npm packages.
   */
  private readonly programs = mkdtempSync(path.join(WORKSPACE, 'dist/releases-'));
  private unpacked: PreviousRelease | undefined;

  constructor(
    plan: ClusterPlan,
    readonly folder: string,
  ) {
    const { programs, crashes } = this;
    this.supervisor = new Supervisor({
      plan,
      folder,
      programs,
      restart: false,
      report: (event) => crashes.push(event),
    });
    for (const service of SERVICES) mkdirSync(path.join(programs, service));
  }

  get previous(): PreviousRelease {
    return (this.unpacked ??= new PreviousRelease(path.join(this.programs, 'previous')));
  }

  /** Options with which an SDK connects as `root`. */
  get connectOptions(): { readonly endpoints: string[]; readonly certsDir?: string } {
    const { plan } = this.supervisor;
    return { endpoints: addressesOf(plan, 'consensus'), ...(plan.security && { certsDir: plan.security.certsDir }) };
  }

  /** Returns the node ids of one service; by default, of all services. */
  ids(wanted?: Service): string[] {
    return this.supervisor.plan.processes.filter(({ service }) => service === (wanted ?? service)).map(({ id }) => id);
  }

  /** Stops nodes with SIGTERM, starts them with the given release, and waits until they are ready. */
  async restart(ids: readonly string[], release: Release = 'present'): Promise<void> {
    for (const service of SERVICES) {
      const link = path.join(this.programs, service, 'main.js');
      rmSync(link, { force: true });
      symlinkSync(release === 'present' ? builtProgram(service) : this.previous.programOf(service), link);
    }
    await this.supervisor.restart(ids);
    await this.supervisor.ready(READY_MS, ids);
  }

  /** Starts one more storage node, and waits until the node has registered. */
  async addStorage(): Promise<void> {
    const node = planStorageNode(this.ids(), listedPorts(await freePorts(3)));
    await this.supervisor.replan(await withProcess(this.supervisor.plan, node));
    await this.supervisor.ready(READY_MS, [node.id]);
  }

  /** Runs the `synod` command, and returns its output. Rejects with the output if the command fails. */
  async synod(...args: string[]): Promise<string> {
    const { plan } = this.supervisor;
    const certs = plan.security && { SYNOD_CERTS_DIR: plan.security.certsDir };
    const { code, output } = await synod(args, {
      env: { SYNOD_ENDPOINTS: addressesOf(plan, 'consensus').join(), ...certs },
    });
    if (code !== 0) throw new Error(`synod ${args.join(' ')} ended with ${code}: ${output}`);
    return output;
  }

  async healthy(): Promise<void> {
    await eventually('a healthy status', () => succeeds(this.synod('status', '--check')));
  }

  async remove(): Promise<void> {
    await this.supervisor.stop();
    for (const folder of [this.folder, this.programs]) rmSync(folder, { recursive: true, force: true });
  }
}
