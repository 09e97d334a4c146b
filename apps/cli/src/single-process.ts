import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { startConsensus } from '@synod/consensus';
import {
  addressOf,
  type ClusterPlan,
  flagsOf,
  isReady,
  nodeEnvironment,
  openLogFile,
  type ProcessPlan,
  type RunningProcess,
  withMemoryShare,
  prepareLogFolder,
} from '@synod/launcher';
import { startMapReduceMaster } from '@synod/mapreduce-master';
import { startMapReduceWorker } from '@synod/mapreduce-worker';
import type { Service } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Running, ServiceContext } from '@synod/service-kit';
import { startStorageShard } from '@synod/storage-shard';
import { startTxnCoordinator } from '@synod/txn-coordinator';
import type { ForegroundCluster } from './foreground';

const START: Readonly<Record<Service, (context: ServiceContext) => Promise<Running>>> = {
  consensus: startConsensus,
  'storage-shard': startStorageShard,
  'txn-coordinator': startTxnCoordinator,
  'mapreduce-master': startMapReduceMaster,
  'mapreduce-worker': startMapReduceWorker,
};

/** Polling interval while waiting for a service to become ready. */
const READY_POLL_MS = 10;
/** Time limit for stopping all services. After this time, the process exits. */
const STOP_MS = 4_000;
/**
 * V8 starts a full garbage collection for each 64 MiB of new buffers, and a bulk write makes that many for 10,000 records. Each collection
 * must trace the code and the state of all services. With these flags, the buffers may instead grow with the size of the heap.
 */
const HEAP_FLAGS = ['--external-memory-accounted-in-global-limit', '--heap-growing-percent=300'];

export interface SingleProcessOptions {
  readonly plan: ClusterPlan;
  /** Folder that contains the data folders of all services, and their logs in `logs/`. */
  readonly folder: string;
  /** Exits the process after a startup failure or fatal error in any service. The service's in-memory state can no longer be trusted. */
  readonly failed: (error: Error) => never;
}

/** Runs all services of a cluster in this process. Each service uses the same settings, ports and files as it would in a separate process. */
export class SingleProcess implements ForegroundCluster {
  /** Started services, in the order of their start. */
  private readonly services: Running[] = [];
  private starting: Promise<void> = Promise.resolve();
  private stopping = false;

  constructor(private readonly options: SingleProcessOptions) {}

  /** Starts the services without waiting for them to become ready. */
  async start(): Promise<void> {
    for (const flag of HEAP_FLAGS) setFlagsFromString(flag);
    await prepareLogFolder(this.options.folder);
    this.starting = this.startServices();
  }

  /**
   * Waits until all services are ready.
   * @throws {SynodError} `unavailable` if a service is not ready after `timeoutMs`, or if the cluster stops during the wait
   */
  async ready(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    await this.starting;
    for (const plan of this.options.plan.processes) {
      while (!(await isReady(this.options.plan, plan))) {
        if (this.stopping || performance.now() > deadlineMs)
          throw new SynodError('unavailable', `not ready: ${plan.id}; see ${this.logOf(plan)}`);
        await new Promise((resolve) => setTimeout(resolve, READY_POLL_MS));
      }
    }
  }

  running(): RunningProcess[] {
    return this.options.plan.processes.map((plan) => ({
      service: plan.service,
      id: plan.id,
      pid: process.pid,
      address: addressOf(plan),
      dataDir: this.folderOf(plan),
    }));
  }

  /**
   * Stops all services. `consensus` stops last, because the others need it to deregister. If the shutdown takes too long, exits the
   * process; acknowledged writes are already durable.
   */
  async stop(): Promise<void> {
    this.stopping = true;
    setTimeout(() => process.exit(), STOP_MS).unref();
    await this.starting;
    const [consensus, ...others] = this.services;
    await Promise.all(others.map((service) => service.stop()));
    await consensus?.stop();
  }

  /** Starts `consensus` first, because the other services depend on it. Then starts the other services concurrently. */
  private async startServices(): Promise<void> {
    const { processes } = this.options.plan;
    const isFirst = ({ service }: ProcessPlan): boolean => service === 'consensus';
    for (const group of [processes.filter(isFirst), processes.filter((plan) => !isFirst(plan))]) {
      await Promise.all(group.map((plan) => this.startService(plan)));
    }
  }

  private async startService(plan: ProcessPlan): Promise<void> {
    const { plan: cluster, failed } = this.options;
    const fail = (what: string, cause: unknown): never => {
      const reason = cause instanceof Error ? cause.message : String(cause);
      return failed(new Error(`${plan.id} ${what}: ${reason}`, { cause }));
    };
    try {
      const service = await START[plan.service]({
        argv: flagsOf(cluster, plan, this.folderOf(plan)),
        env: withMemoryShare(nodeEnvironment(), cluster, plan.service),
        output: openLogFile(this.logOf(plan)),
        end: (error) => fail('cannot continue', error),
      });
      this.services.push(service);
    } catch (error) {
      fail('does not start', error);
    }
  }

  private folderOf({ id }: ProcessPlan): string {
    return path.join(this.options.folder, id);
  }

  private logOf({ id }: ProcessPlan): string {
    return path.join(this.options.folder, 'logs', `${id}.log`);
  }
}
