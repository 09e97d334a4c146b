import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { eventually, freePorts, WORKSPACE, TEST_SHARDS } from '@synod/harness';
import {
  addressesOf,
  type ClusterPlan,
  type ClusterShape,
  DEFAULT_SHAPE,
  listedPorts,
  planCluster,
  portCount,
  type RunningProcess,
  Supervisor,
  type SupervisorEvent,
} from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';

export const ROLES = ['consensus', 'storage-shard', 'txn-coordinator'] as const;
export const SIGNALS = ['SIGKILL', 'SIGSTOP'] as const;
export type Role = (typeof ROLES)[number];
export type Signal = (typeof SIGNALS)[number];

const SHAPE = { ...DEFAULT_SHAPE, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const READY_MS = 200_000;
const CALL = { deadlineMs: 30_000, idempotent: true };
const MEMBER_STATUS = serviceDefinition('etcdserverpb.Maintenance').Status;
const CHANGE_SETTINGS = serviceDefinition('synod.consensus.v1.StoreAdmin').ChangeSettings;
const STORAGE_STATUS = serviceDefinition('synod.storage.v1.Storage').Status;

/** Cluster of real processes that a test can kill and suspend. */
export class ProcessCluster {
  /** Supervisor events for processes that exited unexpectedly. */
  readonly crashes: SupervisorEvent[] = [];
  readonly endpoints: readonly string[];
  private readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-faults-'));
  private readonly channels = new GrpcChannels();
  private readonly supervisor: Supervisor;
  private coordinatorFaults = 0;

  private constructor(
    readonly plan: ClusterPlan,
    environment: Readonly<Record<string, string>>,
  ) {
    const programs = path.join(WORKSPACE, 'dist/apps');
    const report = (event: SupervisorEvent): void => void this.crashes.push(event);
    this.supervisor = new Supervisor({ plan, folder: this.folder, programs, restart: false, environment, report });
    this.endpoints = addressesOf(plan, 'consensus');
  }

  static async plan(
    counts: Partial<ClusterShape> = {},
    environment: Readonly<Record<string, string>> = {},
  ): Promise<ProcessCluster> {
    const shape = { ...SHAPE, ...counts };
    const plan = planCluster(shape, listedPorts(await freePorts(portCount(shape))));
    return new ProcessCluster({ ...plan, shards: TEST_SHARDS }, environment);
  }

  /** Starts or resumes every process, and waits until all are ready. */
  async heal(): Promise<void> {
    for (const { pid } of this.supervisor.running()) process.kill(pid, 'SIGCONT');
    await this.supervisor.start();
    await this.supervisor.ready(READY_MS);
  }

  async setRetention(retentionMs: number): Promise<void> {
    await this.channels.callUnary(this.endpoints[0] ?? '', CHANGE_SETTINGS, { retentionMs }, CALL);
  }

  /** Stops and starts one process after another, as an operator would. Begins with the processes in `first`. */
  async rollingRestart(first: readonly RunningProcess[] = []): Promise<void> {
    for (const id of new Set([...first, ...this.all()].map((each) => each.id))) {
      await this.supervisor.restart([id]);
      await this.supervisor.ready(READY_MS, [id]);
    }
  }

  /** Returns the running processes of one service; by default, of all services. */
  all(wanted?: RunningProcess['service']): RunningProcess[] {
    return this.supervisor.running().filter(({ service }) => service === (wanted ?? service));
  }

  /**
   * Chooses the target of the next fault: a process that is a leader in the given role. Coordinators have no leader, so they are chosen
   * round-robin.
   */
  victim(role: Role): Promise<RunningProcess> {
    const all = this.all(role);
    return eventually(`a leader among ${role}`, async () => {
      if (role === 'txn-coordinator') return all[this.coordinatorFaults++ % all.length];
      const counts = await Promise.all(all.map((each) => this.groupsLedBy(each)));
      return all[counts.indexOf(Math.max(1, ...counts))];
    });
  }

  async signal(victims: readonly RunningProcess[], signal: Signal): Promise<void> {
    if (signal === 'SIGKILL') await Promise.all(victims.map(({ id }) => this.supervisor.kill(id)));
    else for (const { pid } of victims) process.kill(pid, signal);
  }

  async remove(): Promise<void> {
    this.channels.close();
    await this.signal(this.supervisor.running(), 'SIGKILL');
    rmSync(this.folder, { recursive: true });
  }

  private async groupsLedBy({ service, address }: RunningProcess): Promise<number> {
    if (service === 'consensus') {
      const { leader, header } = await this.channels.callUnary(address, MEMBER_STATUS, {}, CALL);
      return Number(leader === header?.memberId);
    }
    const { replicas } = await this.channels.callUnary(address, STORAGE_STATUS, {}, CALL);
    return replicas.filter(({ role }) => role === 'leader').length;
  }
}
