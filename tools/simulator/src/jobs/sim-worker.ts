import { invariant, unreachable } from '@synod/invariant';
import { type AttemptId, type AttemptReport, type WorkerEffect, WorkerLedger } from '@synod/mapreduce';
import { type JobWorld, SimProcess } from './job-world';
import { GIVE_UP_MS, type LastingFault, type LastingKind } from './lasting-fault';
import { type Order, type Partitions, SimAttempt } from './sim-attempt';
import type { SimJob } from './sim-job';
import type { SimPipeline, SimScratch } from './sim-pipeline';
import type { SimSession } from './sim-session';

/**
 * Largest input, in records, for which an attempt may become a straggler. A straggler stays slow even after the faults have ended, so a
 * straggler with more records would make the job appear to hang.
 */
const STRAGGLER_RECORDS_MAX = 4;

/** Parts of a run that masters and workers share. */
export interface Site {
  readonly world: JobWorld;
  /** Latest worker of each node. */
  readonly workers: Map<string, SimWorker>;
  /** Fault that stays, if one has begun. */
  readonly lasting: LastingFault | undefined;
  readonly pipelines: readonly SimPipeline[];
  readonly scratch: SimScratch;
  /** Number of finished jobs that a new master keeps; undefined for the product's number. */
  readonly historyJobsMax: number | undefined;
  job(id: string): SimJob;
  /** Elects a new master soon, without the knowledge of the present one. */
  depose(): void;
  /** Notifies the run that a master starts a commit, so that the run can inject a fault at that moment. */
  committing(job: SimJob): void;
  /** Notifies the simulation that a master is about to tell a worker to delete a map output. */
  discarding(output: AttemptId, session: SimSession): void;
}

/** Simulated worker process that runs the production `WorkerLedger`. */
export class SimWorker {
  readonly process: SimProcess;
  readonly outputs = new Map<AttemptId, Partitions>();
  /** Fault that currently affects the worker's machine. Ignored after the fault phase of the run has ended. */
  ailment: 'full-disk' | 'bad-mount' | 'slow' | 'unreachable' | 'cut-off' | 'none' = 'none';
  private readonly ledger = new WorkerLedger<SimSession, AttemptReport>();
  private readonly running = new Set<AttemptId>();
  private readonly queue = new Map<AttemptId, Order>();
  private readonly slots: number;
  private obeyedEpoch = 0;

  constructor(
    private readonly site: Site,
    readonly node: string,
  ) {
    this.process = new SimProcess(site.world, `${node}#${site.world.events}`);
    this.slots = site.world.random.between(1, 2);
  }

  get id(): string {
    return this.process.node;
  }

  /** Whether masters can reach this worker. A worker that is cut off from the masters keeps running its attempts. */
  get responsive(): boolean {
    return this.process.state === 'running' && !this.suffers('cut-off') && !this.suffersForGood('no-master');
  }

  get clean(): boolean {
    return this.queue.size + this.running.size + this.outputs.size === 0;
  }

  welcome(session: SimSession): void {
    const { probes } = this.site.world;
    const inventory = this.ledger.welcome(session, session.master.epoch);
    if (inventory === undefined) return probes.sometimes('deposed-master-rejected');
    if (inventory.running.length > 0) probes.sometimes('registered-with-attempts');
    if (inventory.reports.length > 0) probes.sometimes('report-repeated');
    session.toMaster({
      kind: 'register',
      worker: this.id,
      node: this.node,
      address: this.node,
      slots: this.slots,
      ...inventory,
    });
  }

  receive(session: SimSession, order: WorkerEffect): void {
    if (session !== this.ledger.session) return;
    invariant(session.master.epoch >= this.obeyedEpoch, 'workers-obey-the-newest-master');
    this.obeyedEpoch = session.master.epoch;
    if (order.kind === 'assign-reduce' && this.suffersForGood('no-large-orders'))
      return session.block(GIVE_UP_MS.session);
    switch (order.kind) {
      case 'assign-map':
      case 'assign-reduce':
        this.ledger.assigned(order.job, order.attempt);
        this.queue.set(order.attempt, order);
        return this.fillSlots();
      case 'recall':
        if (!this.queue.has(order.attempt)) return;
        this.site.world.probes.sometimes('attempt-recalled');
        return this.end({ kind: 'stopped', attempt: order.attempt });
      case 'stop':
        return this.end({ kind: 'stopped', attempt: order.attempt });
      case 'acknowledge':
        return this.ledger.acknowledged(order.attempt);
      case 'discard':
        this.outputs.delete(order.attempt);
        return this.ledger.discarded(order.attempt);
      case 'forget-job': {
        const { running, outputs } = this.ledger.forget(order.job);
        for (const attempt of running) this.remove(attempt);
        for (const attempt of outputs) this.outputs.delete(attempt);
        return this.fillSlots();
      }
      default:
        return unreachable(order);
    }
  }

  private fillSlots(): void {
    for (const order of this.queue.values()) if (this.running.size < this.slots) this.start(order);
  }

  private remove(attempt: AttemptId): void {
    this.queue.delete(attempt);
    this.running.delete(attempt);
  }

  private start(order: Order): void {
    const { attempt } = order;
    const job = this.site.job(order.job);
    if (this.suffers('bad-mount')) return this.end({ kind: 'path-error', attempt, reason: 'no such file' });
    job.taskStarted();
    this.queue.delete(attempt);
    this.running.add(attempt);
    if (this.suffersForGood('no-bundles'))
      return this.endAfter(GIVE_UP_MS.bundle, { kind: 'machine-fault', attempt, reason: 'no program' });
    if (this.stalls(attempt)) return;
    const input = order.kind === 'assign-map' ? job.split(order.index) : this.fetch(order);
    if (input === undefined) return;
    const straggles = job.climate === 'harsh' && this.site.world.strikes(12) && input.length <= STRAGGLER_RECORDS_MAX;
    new SimAttempt(this.site.world, job, order, input, {
      work: (fraction, next) => this.work(order, straggles, fraction, next),
      end: (report, output) => this.end(report, output),
    }).start();
  }

  /** Returns the sorted input of a reduce attempt. Ends the attempt and returns undefined if a map output is missing. */
  private fetch({ attempt, sources, partitions }: Order & { kind: 'assign-reduce' }): number[] | undefined {
    const { lasting } = this.site;
    const blocked = sources.find(({ address }) => lasting?.blocksFetch(this.node, address));
    if (lasting !== undefined && blocked !== undefined) {
      this.endAfter(lasting.fetchMs, { kind: 'fetch-failed', attempt, sources: blocked.attempts, reason: 'no route' });
      return undefined;
    }
    const records: number[] = [];
    const missing: AttemptId[] = [];
    for (const { address, attempts } of sources) {
      const holder = this.site.workers.get(address);
      const reachable = holder === this || (holder?.process.state === 'running' && !holder.suffers('unreachable'));
      for (const source of attempts) {
        const output = reachable ? holder.outputs.get(source) : undefined;
        if (output === undefined) missing.push(source);
        else records.push(...output.slice(partitions.start, partitions.end).flat());
      }
    }
    if (missing.length === 0) return records.sort((a, b) => a - b);
    this.site.world.probes.sometimes('fetch-failed');
    this.end({ kind: 'fetch-failed', attempt, sources: missing, reason: 'no output' });
    return undefined;
  }

  private work(order: Order, straggles: boolean, fraction: number, next: () => void): void {
    const { world, workers } = this.site;
    const { attempt } = order;
    const job = this.site.job(order.job);
    const slow = straggles || this.suffers('slow');
    const resume = (): void => {
      if (!this.running.has(attempt) || this.stalls(attempt)) return;
      if (this.suffers('full-disk')) return this.end({ kind: 'machine-fault', attempt, reason: 'no space left' });
      if (slow) this.ledger.session?.toMaster({ kind: 'progress', worker: this.id, attempt, fraction });
      if (workers.size > 1 && job.isStuck(order.index)) return world.later(100, resume, this.process);
      next();
    };
    world.later(world.random.between(1, slow ? 3_000 : job.recordMsMax), resume, this.process);
  }

  /** Returns true if an attempt hangs on the disk. The supervisor then ends the attempt much later. */
  private stalls(attempt: AttemptId): boolean {
    if (!this.suffersForGood('hung-disk')) return false;
    this.endAfter(GIVE_UP_MS.stall, { kind: 'machine-fault', attempt, reason: 'no progress' });
    return true;
  }

  private endAfter(delayMs: number, report: AttemptReport): void {
    this.site.world.probes.sometimes('lasting-fault-met');
    this.site.world.later(delayMs, () => this.end(report), this.process);
  }

  private end(report: AttemptReport, output?: Partitions): void {
    this.remove(report.attempt);
    if (!this.ledger.ended(report.attempt, report, output === undefined ? 'nothing' : 'map-output')) return;
    if (output !== undefined) this.outputs.set(report.attempt, output);
    this.ledger.session?.toMaster({ kind: 'report', worker: this.id, report });
    this.fillSlots();
  }

  private suffersForGood(kind: LastingKind): boolean {
    return this.site.lasting?.hits(this.node, kind) === true;
  }

  private suffers(ailment: SimWorker['ailment']): boolean {
    return this.site.world.stormy && this.ailment === ailment;
  }
}
