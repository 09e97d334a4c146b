import { setTimeout as sleep } from 'node:timers/promises';
import { addressesOf, type Supervisor } from '@synod/launcher';
import { type GrpcChannels, proveOwner } from '@synod/rpc';
import { systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { type JobRequest, type JobStatus, lastOf, Masters } from '@synod/sdk';
import { READY_MS } from '../store/synod-cluster';
import { familyCpuUs, familyOf, peakMemoryBytes, usageOf } from '../store/system';
import { type Runner, secondsOf } from './race';

/** Time to wait after a restart, so that the startup of the executors does not slow down the next measurement. */
const SETTLE_MS = 2_000;
/** Interval between two looks at the executors' memory. An executor ends with its job, and its peak is then lost. */
const MEMORY_SAMPLE_MS = 50;
/** Limits for waiting until the cluster is idle: the disk write rate below which it counts as idle, and the maximum waiting time. */
const IDLE = { bytesPerSecond: 2e6, secondsMax: 300 } as const;

/** Factory for benchmark runners that submit jobs to Synod. A runner measures the time from submission until the client sees the job end. */
export class SynodJobs {
  private readonly masters: Masters;

  constructor(
    private readonly supervisor: Supervisor,
    channels: GrpcChannels,
    private readonly say: (text: string) => void,
  ) {
    const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, channels, prove: proveOwner };
    this.masters = new Masters(ports, () => addressesOf(supervisor.plan, 'mapreduce-master'));
  }

  runner(request: JobRequest, name = 'Synod'): Runner {
    return { name, run: (output) => secondsOf(() => this.run({ ...request, output })) };
  }

  /** Returns a runner that measures the processor time of all nodes and their executors, instead of the time that passes. */
  processorRunner(request: JobRequest, name = 'Synod'): Runner {
    return { name, run: (output) => this.processorSeconds([{ ...request, output }]) };
  }

  /** Runs jobs one after another, and returns the processor time of all nodes and their executors. */
  async processorSeconds(requests: readonly JobRequest[]): Promise<number> {
    const used = (): number => this.supervisor.running().reduce((sum, { pid }) => sum + familyCpuUs(pid), 0);
    const before = used();
    for (const request of requests) await this.run(request);
    // The executors of the job end, and spare ones start.
    await sleep(SETTLE_MS);
    return (used() - before) / 1e6;
  }

  /** Runs a job, and returns the time that passes. Waits afterwards, so that no executor starts while the next runner works. */
  async seconds(request: JobRequest): Promise<number> {
    const seconds = await secondsOf(() => this.run(request));
    await sleep(SETTLE_MS);
    return seconds;
  }

  /** Runs a job, and returns the peak resident memory of its largest executor, in bytes. */
  async executorMemory(request: JobRequest): Promise<number> {
    const workers = this.supervisor.running().filter(({ service }) => service === 'mapreduce-worker');
    let peak = 0;
    const sample = (): void => {
      peak = Math.max(peak, ...workers.flatMap(({ pid }) => familyOf(pid).slice(1)).map(peakMemoryBytes));
    };
    const timer = setInterval(sample, MEMORY_SAMPLE_MS);
    await this.run(request).finally(() => clearInterval(timer));
    return peak;
  }

  /** Returns a runner that first waits for the store's compactions to end. Compactions would distort the comparison of store and file input. */
  settled(runner: Runner): Runner {
    const processes = () => this.supervisor.running().map(({ service, pid }) => ({ role: service, pid }));
    const writtenBytes = (): number => usageOf({ processes }).writtenBytes;
    const run = async (output: string): Promise<number> => {
      for (let second = 0; second < IDLE.secondsMax; second++) {
        const before = writtenBytes();
        await sleep(1_000);
        if (writtenBytes() - before < IDLE.bytesPerSecond) return runner.run(output);
      }
      throw new Error(`the cluster still writes to disk after ${IDLE.secondsMax} s without requests`);
    };
    return { ...runner, run };
  }

  /** Returns a runner that kills a process when half of the map tasks are done. The process restarts after the job. */
  killing(request: JobRequest, chooseVictim: (job: JobStatus) => string | undefined): Runner {
    const run = async (output: string): Promise<number> => {
      let victim: string | undefined;
      let killed: Promise<void> | undefined;
      const onProgress = (job: JobStatus): void => {
        if (victim !== undefined || job.state !== 'mapping' || job.maps.completed < job.maps.total / 2) return;
        victim = chooseVictim(job);
        if (victim !== undefined) killed = this.supervisor.kill(victim);
      };
      const seconds = await secondsOf(async () => {
        const { mapsRerun, maps } = await this.run({ ...request, output }, onProgress);
        this.say(`  ${mapsRerun} of ${maps.total} maps ran again`);
      });
      if (victim === undefined) throw new Error('the maps ended before a process could be killed; raise --megabytes');
      await killed;
      await this.supervisor.start([victim]);
      await this.supervisor.ready(READY_MS);
      await sleep(SETTLE_MS);
      return seconds;
    };
    return { name: 'Synod', run };
  }

  private async run(request: JobRequest, onProgress?: (job: JobStatus) => void): Promise<JobStatus> {
    return lastOf(this.masters.watch(await this.masters.submit(request)), onProgress);
  }
}
