import {
  type AttemptId,
  type JobPlan,
  type JournalEntry,
  Scheduler,
  type SchedulerEffect,
  type SchedulerEvent,
  TICK_MS,
} from '@synod/mapreduce';
import type { Connection } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';
import type { SimJournal } from '../../../simulator/src/jobs/sim-master';
import { LINES, PARTITIONS, SESSION, type ToWorker } from './word-count';

const PLAN: JobPlan = {
  input: 'lines',
  splitBytes: LINES.map(() => 100),
  partitions: PARTITIONS,
  reduceStarts: Array.from({ length: PARTITIONS }, (_, index) => index),
  deterministic: true,
  backups: { map: true, reduce: true },
  skipsMax: 0,
};

/** Host of the production `Scheduler`. The journal stands in for the consensus service, and survives a crash of the master. */
export class WordCountMaster {
  readonly scheduler: Scheduler;
  private readonly epoch: number;
  private readonly sessions = new Map<string, Connection<ToWorker>>();

  /** @param publish makes the output of the given reduce attempts visible */
  constructor(
    private readonly ports: NodePorts,
    private readonly journal: SimJournal,
    private readonly publish: (parts: readonly AttemptId[]) => void,
  ) {
    this.epoch = ++journal.epoch;
    this.scheduler = new Scheduler({
      epoch: this.epoch,
      journal: [...journal.values.values()].map((json) => JSON.parse(json) as JournalEntry),
      nowMs: ports.clock.wallMs(),
      describeSplit: (_, index) => `line ${index + 1}`,
    });
    this.serveWorkers();
    this.tick();
  }

  submit(job: string): void {
    this.step({ kind: 'submit', job, owner: 'reader', spec: job, plan: PLAN });
  }

  private serveWorkers(): void {
    this.ports.transport.serve(SESSION, (session) => {
      let worker = '';
      session.send({ kind: 'welcome', epoch: this.epoch });
      return {
        receive: (event) => {
          if (event.kind === 'register') this.sessions.set((worker = event.worker), session);
          if (this.sessions.get(worker) === session) this.step(event);
        },
        closed: () => {
          if (this.sessions.get(worker) !== session) return;
          this.sessions.delete(worker);
          this.step({ kind: 'worker-disconnected', worker });
        },
      };
    });
  }

  private tick(): void {
    this.step({ kind: 'tick' });
    this.ports.timers.after(TICK_MS * 1_000, () => this.tick());
  }

  private step(event: SchedulerEvent): void {
    for (const effect of this.scheduler.step(event, this.ports.clock.wallMs())) {
      const answer = this.obey(effect);
      if (answer !== undefined) this.ports.timers.after(0, () => this.step(answer));
    }
  }

  private obey(effect: SchedulerEffect): SchedulerEvent | undefined {
    if ('worker' in effect) {
      this.sessions.get(effect.worker)?.send(effect);
      return;
    }
    switch (effect.kind) {
      case 'journal':
        this.journal.append(this.epoch, [effect.write]);
        return { kind: 'journaled', position: effect.position };
      case 'plan':
        return { kind: 'planned', job: effect.job, plan: PLAN };
      case 'open':
        return { kind: 'opened', job: effect.job };
      case 'commit':
        this.publish(effect.parts);
        return { kind: 'committed', job: effect.job };
      case 'release':
        return { kind: 'released', job: effect.job };
      case 'accepted':
      case 'ended':
      case 'evicted':
        return undefined;
    }
  }
}
