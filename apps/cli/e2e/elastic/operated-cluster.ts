import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { type Client, openClient } from '@synod/client';
import { builtProgram, eventually, freePorts, succeeds, synod, WORKSPACE, TEST_SHARDS } from '@synod/harness';
import {
  addressesOf,
  type ClusterPlan,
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
import type { Service } from '@synod/metadata';
import { clientTlsFiles } from '@synod/rpc';
import { SteadyLoad } from './steady-load';

/** Folder of each earlier release's programs, below `testdata`. */
const KEPT_RELEASES = {
  'version-2': '',
  'version-3': 'store-version-3',
  'version-4': 'store-version-4',
  'version-5': 'store-version-5',
  'version-6': 'store-version-6',
} as const;

export type Release = keyof typeof KEPT_RELEASES | 'present';

const SERVICES = ['consensus', 'storage-shard', 'txn-coordinator'] as const;
const SHAPE = { ...DEFAULT_SHAPE, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const READY_MS = 100_000;

/**
 * Runs `operate` on a new cluster while `SteadyLoad` writes to it. Fails if a request fails, a write is lost, or a process exits
 * unexpectedly.
 */
export async function operating(
  {
    release = 'present',
    mode = 'plain',
    shards = TEST_SHARDS,
  }: { release?: Release; mode?: 'plain' | 'secure' } & Pick<ClusterPlan, 'shards'>,
  operate: (cluster: OperatedCluster, load: SteadyLoad, client: Client) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-operated-'));
  const plain = { ...planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE)))), shards };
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

/** Cluster of real processes for tests. Each process runs either the present or an earlier release. */
export class OperatedCluster {
  readonly supervisor: Supervisor;
  readonly crashes: SupervisorEvent[] = [];
  /**
   * Folder of the service programs. It must be inside the workspace, or the previous release's programs would not find their npm packages.
   */
  private readonly programs = mkdtempSync(path.join(WORKSPACE, 'dist/releases-'));

  constructor(
    plan: ClusterPlan,
    private readonly folder: string,
  ) {
    const { programs, crashes } = this;
    this.supervisor = new Supervisor({
      plan,
      folder,
      programs,
      restart: false,
      report: (event) => crashes.push(event),
    });
    for (const service of SERVICES) {
      mkdirSync(path.join(programs, service));
      for (const [release, keptIn] of Object.entries(KEPT_RELEASES)) {
        const kept = readFileSync(path.join(WORKSPACE, 'apps/cli/testdata', keptIn, `${service}.js.gz`));
        writeFileSync(path.join(programs, service, `${release}.js`), gunzipSync(kept));
      }
    }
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
      symlinkSync(release === 'present' ? builtProgram(service) : `${release}.js`, link);
    }
    await this.supervisor.restart(ids);
    await this.supervisor.ready(READY_MS, ids);
  }

  /** Stops a member or a storage node, and converts its folder back for the previous release. */
  async revert(id: string): Promise<void> {
    await this.supervisor.terminate([id]);
    await this.synod('upgrade', 'revert', '--data-dir', path.join(this.folder, id));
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
    for (const folder of [this.folder, this.programs]) rmSync(folder, { recursive: true });
  }
}
