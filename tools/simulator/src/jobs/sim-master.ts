import { invariant, unreachable } from '@synod/invariant';
import {
  type JournalEntry,
  type JournalWrite,
  type PipelineWrite,
  Scheduler,
  type SchedulerEffect,
  type SchedulerEvent,
  TICK_MS,
} from '@synod/mapreduce';
import { promise, SimProcess } from './job-world';
import { SimPipelineHost, type Unwritten } from './sim-pipeline-host';
import { SimSession } from './sim-session';
import type { SimWorker, Site } from './sim-worker';

/** Model of the job journal, which masters store in the consensus service. */
export class SimJournal {
  epoch = 0;
  readonly values = new Map<string, string>();
  readonly pipelineValues = new Map<string, string>();

  /** Applies writes to the journal. If a newer master exists, applies nothing and returns false. */
  append(epoch: number, writes: readonly (JournalWrite | PipelineWrite)[], values = this.values): boolean {
    if (epoch !== this.epoch) return false;
    for (const write of writes) {
      if (write.kind === 'put') values.set(write.key, JSON.stringify(write.entry));
      else for (const key of values.keys()) if (key.startsWith(write.prefix)) values.delete(key);
    }
    return true;
  }
}

/**
 * Simulated master that runs the production `Scheduler` and `Pipelines` for one epoch.
 * A deposed master keeps working until the journal rejects one of its writes.
 */
export class SimMaster {
  readonly epoch: number;
  readonly process: SimProcess;
  readonly scheduler: Scheduler;
  readonly pipelines: SimPipelineHost;
  readonly sessions = new Map<SimWorker, SimSession>();
  private readonly unwritten: Unwritten[] = [];
  private writing = false;

  constructor(
    private readonly site: Site,
    private readonly journal: SimJournal,
  ) {
    this.epoch = ++journal.epoch;
    this.process = new SimProcess(site.world, `master#${this.epoch}`);
    this.scheduler = this.replay();
    this.pipelines = new SimPipelineHost(site, this, [...journal.pipelineValues.values()]);
    this.tick();
  }

  step(event: SchedulerEvent): void {
    const { world } = this.site;
    if (event.kind !== 'tick') world.log(this.process.node, 'event', event);
    for (const effect of this.scheduler.step(event, world.nowMs)) {
      world.log(this.process.node, 'effect', effect);
      this.obey(effect);
    }
    this.write();
  }

  /** Reports the final status of a job to the simulated client. Does nothing if the job is still running. */
  show(id: string): void {
    const view = this.scheduler.view(id);
    if (view?.outcome !== undefined) this.site.job(id).ended(view, this.scheduler.skipped(id));
  }

  /** Checks that replaying the journal reproduces this master's state. Does nothing while writes are pending. */
  checkReplay(): void {
    if (this.writing) return;
    const [live, replayed] = [this.scheduler, this.replay()].map((scheduler) =>
      scheduler
        .views()
        .map(({ job, outcome, counters, skippedCount, reduceStarts, maps, reduces }) =>
          JSON.stringify([
            job,
            outcome,
            Object.entries(counters).sort(),
            skippedCount,
            reduceStarts,
            maps.total,
            maps.failures,
            reduces.completed,
            reduces.failures,
          ]),
        )
        .sort()
        .join(),
    );
    invariant(live === replayed, 'replay-equals-state', () => `live ${live}, replayed ${replayed}`);
  }

  private replay(): Scheduler {
    const { random, nowMs } = this.site.world;
    const journal = random.shuffled([...this.journal.values.values()]).map((json) => JSON.parse(json) as JournalEntry);
    const { historyJobsMax } = this.site;
    return new Scheduler({
      epoch: this.epoch,
      journal,
      nowMs,
      historyJobsMax,
      describeSplit: (_, index) => `split ${index}`,
    });
  }

  private tick(): void {
    const { world, workers } = this.site;
    for (const [worker, session] of this.sessions) {
      const silent = !worker.responsive && world.random.chance(1, 4);
      if (!silent && !session.broken) continue;
      session.broken = true;
      this.sessions.delete(worker);
      this.step(
        silent
          ? { kind: 'worker-lost', worker: worker.id, reason: 'silent' }
          : { kind: 'worker-disconnected', worker: worker.id },
      );
    }
    for (const worker of workers.values()) {
      if (!worker.responsive || this.sessions.has(worker)) continue;
      const session = new SimSession(world, this, worker.process);
      this.sessions.set(worker, session);
      session.toWorker(() => worker.welcome(session));
    }
    this.step({ kind: 'tick' });
    this.pipelines.tick();
    world.later(TICK_MS, () => this.tick(), this.process);
  }

  private obey(effect: SchedulerEffect): void {
    if ('worker' in effect) {
      for (const [worker, session] of this.sessions) {
        if (worker.id !== effect.worker) continue;
        if (effect.kind === 'discard') this.site.discarding(effect.attempt, session);
        session.toWorker(() => worker.receive(session, effect));
      }
      return;
    }
    if (effect.kind === 'journal') return this.queue({ ...effect, of: 'scheduler' });
    const job = this.site.job(effect.job);
    const stage = this.pipelines.stageOf(job.id);
    const answer = (event: SchedulerEvent) => () => this.step(event);
    switch (effect.kind) {
      case 'accepted':
        job.accepted = true;
        return;
      case 'plan':
        return this.call(() => undefined, answer({ kind: 'planned', job: job.id, plan: job.plan }));
      case 'open':
        promise(
          job.outcome !== undefined || [...this.journal.values.keys()].some((key) => key.includes(`/${job.id}/`)),
          'only-durable-jobs-open-outputs',
          job.id,
        );
        if (this.pipelines.hangsInOpen(job.id)) return;
        return this.call(
          () => {
            job.prepared = true;
            stage?.pipeline.open(stage.index, stage.graph);
          },
          answer({ kind: 'opened', job: job.id }),
        );
      case 'commit':
        this.site.committing(job);
        return this.call(
          () => {
            job.commit(effect.parts);
            stage?.pipeline.commit(stage.index, stage.graph);
          },
          answer({ kind: 'committed', job: job.id }),
        );
      case 'release':
        return this.call(() => job.release(), answer({ kind: 'released', job: job.id }));
      case 'ended':
        this.show(job.id);
        return this.pipelines.step({ kind: 'job-ended', job: job.id });
      case 'evicted':
        if (stage !== undefined && stage.pipeline.outcome === undefined)
          this.site.world.probes.sometimes('stage-evicted');
        return;
      default:
        return unreachable(effect);
    }
  }

  queue(write: Unwritten): void {
    this.unwritten.push(write);
  }

  /** Calls another service. The call takes effect even if this master dies meanwhile. */
  call(action: () => void, answer: () => void): void {
    const { world } = this.site;
    world.later(world.callMs(), () => {
      action();
      world.later(1, answer, this.process);
    });
  }

  /**
   * Writes the next batch of pending changes to the journal atomically. The batch size is random, so that the simulation can test a crash
   * between any two changes.
   */
  write(): void {
    const { world } = this.site;
    if (this.writing || this.unwritten.length === 0) return;
    this.writing = true;
    const batch = this.unwritten.splice(0, world.random.between(1, 4));
    world.later(world.callMs(), () => {
      const written = batch.every((each) => this.append(each));
      if (!written) world.probes.sometimes('journal-write-fenced');
      else if (!this.process.alive) world.probes.sometimes('journal-write-outlived-its-master');
      const answer = (): void => {
        this.writing = false;
        if (!written) {
          this.process.state = 'dead';
          return;
        }
        const [jobs, pipelines] = ['scheduler', 'pipelines'].map((name) => batch.findLast(({ of }) => of === name));
        if (jobs !== undefined) this.step({ kind: 'journaled', position: jobs.position });
        if (pipelines !== undefined) this.pipelines.step({ kind: 'journaled', position: pipelines.position });
      };
      world.later(world.callMs(), answer, this.process);
    });
  }

  private append({ of, write }: Unwritten): boolean {
    const { journal, site } = this;
    if (!journal.append(this.epoch, [write], of === 'scheduler' ? journal.values : journal.pipelineValues))
      return false;
    if (write.kind !== 'put' || write.entry.kind !== 'submitted') return true;
    const { entry } = write;
    if ('graph' in entry) site.pipelines.find(({ id }) => id === entry.pipeline)?.journaled(entry.graph);
    else this.pipelines.stageOf(entry.job)?.pipeline.stageJournaled(entry.job);
    return true;
  }
}
