import { invariant } from '@synod/invariant';
import { type AttemptId, parseAttemptId } from '@synod/mapreduce';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, type SeedOptions } from '../seed-run';
import { JobWorld, promise } from './job-world';
import { LastingFault } from './lasting-fault';
import { SimJob } from './sim-job';
import { SimJournal, SimMaster } from './sim-master';
import { PIPELINE_STATES, SimPipeline, type SimScratch } from './sim-pipeline';
import type { SimSession } from './sim-session';
import { SimWorker, type Site } from './sim-worker';

/** Rare states that the simulations of jobs must reach. */
export const JOBS_STATES: readonly string[] = [
  'job-succeeded',
  'job-cancelled',
  'job-failed-user',
  'job-failed-nondeterministic',
  'crashing-record-skipped',
  'backup-started',
  'attempt-recalled',
  'map-output-lost',
  'fetch-failed',
  'registered-with-attempts',
  'report-repeated',
  'deposed-master-rejected',
  'journal-write-fenced',
  'journal-write-outlived-its-master',
  'commit-repeated',
  'fence-refused',
  'fence-written',
  'task-resumed',
  'lasting-fault-met',
  ...PIPELINE_STATES,
];

/** Time within which all jobs must end after the last fault. */
const PATIENCE_MS = 60_000;
/**
 * Time within which a job must end under a fault that stays: the job's time on a single slot, plus this many times the delay with
 * which the hosts notice the fault.
 */
const LASTING_DELAYS_MAX = 5;
/** One seed in this many ends with a fault that stays. */
const LASTING_EVERY = 4;
/** Time within which all pipelines must end. Their stages run one after the other. */
const PIPELINES_PATIENCE_MS = 3 * PATIENCE_MS;
/** Interval at which a client repeats its request. */
const RETRY_MS = 300;
/**
 * Number of elections that effects of masters may have scheduled at once. Each new master repeats these effects, so without a limit the
 * masters can multiply until the run has too many events.
 */
const PENDING_DEPOSITIONS_MAX = 16;

/** Simulates a few jobs while masters, workers and sessions fail. */
export function runJobsSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new JobsArea(options));
}

class JobsArea implements Site {
  readonly world: JobWorld;
  readonly workers = new Map<string, SimWorker>();
  lasting: LastingFault | undefined;
  readonly pipelines: SimPipeline[] = [];
  readonly scratch: SimScratch = new Map();
  historyJobsMax: number | undefined;
  private readonly jobs: SimJob[];
  private readonly journal = new SimJournal();
  private readonly masters: SimMaster[] = [];
  private readonly faultCounts: Record<string, number> = {};
  private readonly climate: SimJob['climate'];
  private leader: SimMaster;
  private pendingDepositions = 0;

  constructor(options: SeedOptions) {
    this.world = new JobWorld(options);
    const { random } = this.world;
    this.climate = random.chance(1, 4) ? 'gentle' : 'harsh';
    this.jobs = Array.from(
      { length: random.between(1, 3) },
      (_, index) => new SimJob(this.world, `j${index}`, this.climate),
    );
    for (let node = random.between(1, 3); node > 0; node--) this.startWorker(`w${node}`);
    this.leader = this.elect();
  }

  job(id: string): SimJob {
    const stages = this.pipelines.flatMap(({ stages }) => stages.map(({ job }) => job));
    const job = [...this.jobs, ...stages].find((other) => other.id === id);
    invariant(job !== undefined, 'job-exists', () => id);
    return job;
  }

  committing(job: SimJob): void {
    if (this.climate === 'harsh' && this.world.strikes(8)) this.world.later(0, () => this.cancel(job, this.elect()));
  }

  depose(): void {
    if (this.pendingDepositions === PENDING_DEPOSITIONS_MAX) return;
    this.pendingDepositions++;
    this.world.later(this.world.random.below(20), () => {
      this.pendingDepositions--;
      this.elect();
    });
  }

  /**
   * Sometimes provokes a race in three steps: delays the command to delete a map output, makes the next attempt of that map task fail, and
   * elects a new master.
   */
  discarding(output: AttemptId, session: SimSession): void {
    const name = parseAttemptId(output);
    if (name === undefined || this.climate === 'gentle' || !this.world.strikes(4)) return;
    this.job(name.job).addHiccup(name.index);
    session.stall(500);
    this.world.later(this.world.random.below(300), () => this.elect());
  }

  go(): Promise<void> {
    const { world, jobs, workers, journal } = this;
    // A new master waits only for the workers in the journal. Without this pause, even a gentle run could repeat a task.
    world.runUntil('workers-joined', PATIENCE_MS, () =>
      [...workers.values()].every(({ id }) => journal.values.get('roster')?.includes(id) === true),
    );
    for (const job of jobs) world.later(world.random.below(500), () => this.submit(job));
    this.scheduleFaults();
    world.runUntil('jobs-end', PATIENCE_MS, () => jobs.every(({ outcome }) => outcome !== undefined));
    this.awaitCleanup();
    // Calls in flight arrive within a second. A last master must then show the same outcomes.
    world.stormy = false;
    for (const { process } of this.masters) process.state = 'dead';
    const { epoch } = journal;
    world.later(1_000, () => this.elect());
    world.runUntil('last-takeover', PATIENCE_MS, () => journal.epoch > epoch);
    if (world.seed % LASTING_EVERY === 0) this.runUnderLastingFault();
    else if (world.seed % 2 === 1) this.runPipelines();
    return Promise.resolve();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const { world } = this;
    const all = [...this.jobs, ...this.pipelines];
    const ended = all.filter(({ outcome }) => outcome !== undefined).length;
    return {
      seed: world.seed,
      digest: world.trace.digest(),
      virtualSeconds: world.nowMs / 1_000,
      events: world.events,
      cpuSeconds,
      acknowledged: ended,
      unknown: all.length - ended,
      leaderChanges: this.masters.length - 1,
      faults: this.faultCounts,
      states: Object.fromEntries(world.probes.counts()),
      fault,
      trace: fault === undefined ? [] : world.trace.lines(),
    };
  }

  private awaitCleanup(): void {
    const { world, jobs, workers, journal } = this;
    world.runUntil(
      'nothing-left-behind',
      PATIENCE_MS,
      () => journal.values.size === jobs.length + 1 && [...workers.values()].every(({ clean }) => clean),
    );
  }

  /** Runs one more job, on two to five workers. A fault begins before the job or in its course, and stays until the job has ended. */
  private runUnderLastingFault(): void {
    const { world, workers } = this;
    const { random } = world;
    for (const count = random.between(2, 5); workers.size < count;) this.startWorker(`w${workers.size + 1}`);
    world.runUntil('workers-joined', PATIENCE_MS, () =>
      [...workers.values()].every(({ id }) => this.leader.scheduler.workers().some(({ worker }) => worker === id)),
    );
    const job = new SimJob(world, 'last', 'lasting');
    const fault = new LastingFault(world, [...workers.keys()]);
    this.jobs.push(job);
    const begin = (): void => {
      if (job.outcome !== undefined) return;
      world.log('nemesis', 'lasting', fault);
      this.faultCounts[`lasting-${fault.kind}`] = 1;
      this.lasting = fault;
    };
    if (random.chance(1, 2)) begin();
    else world.later(random.below(1 + Math.floor(job.sequentialMs / (2 * workers.size))), begin);
    this.submit(job);
    const limitMs = job.sequentialMs + LASTING_DELAYS_MAX * fault.delayMs;
    world.runUntil('jobs-outlast-a-fault', limitMs, () => job.outcome !== undefined);
    this.lasting = undefined;
    this.awaitCleanup();
  }

  /** Runs one or two pipelines under new faults. The history keeps so few jobs that it evicts the stages of running pipelines. */
  private runPipelines(): void {
    const { world, workers, journal, pipelines, scratch } = this;
    const { random } = world;
    world.runUntil('jobs-accepted', PATIENCE_MS, () => this.jobs.every(({ accepted }) => accepted));
    this.historyJobsMax = random.pick([1, 2, 100]);
    this.leader.process.state = 'dead';
    this.elect();
    world.runUntil('workers-joined', PATIENCE_MS, () =>
      [...workers.values()].every(({ id }) => journal.values.get('roster')?.includes(id) === true),
    );
    for (let left = random.between(1, 2); left > 0; left--)
      pipelines.push(new SimPipeline(world, `p${pipelines.length}`, this.climate, scratch));
    world.stormy = true;
    for (const pipeline of pipelines) world.later(random.below(500), () => this.submitPipeline(pipeline));
    this.scheduleFaults();
    world.runUntil('pipelines-end', PIPELINES_PATIENCE_MS, () =>
      pipelines.every(({ outcome }) => outcome !== undefined),
    );
    world.stormy = false;
    // Suspended masters wake up, and calls in flight arrive.
    const quietMs = world.nowMs + 5_000;
    world.runUntil('last-takeover', PATIENCE_MS, () => world.nowMs > quietMs);
    this.leader.process.state = 'dead';
    this.elect();
    world.runUntil('no-scratch-outlives-the-end', PATIENCE_MS, () => scratch.size === 0);
    world.runUntil(
      'nothing-left-behind',
      PATIENCE_MS,
      () =>
        journal.pipelineValues.size === pipelines.length &&
        ![...journal.values.keys()].some((key) => key.startsWith('running/')) &&
        [...workers.values()].every(({ clean }) => clean),
    );
  }

  private submitPipeline(pipeline: SimPipeline): void {
    if (pipeline.accepted) return;
    this.anyMaster()?.pipelines.step({ kind: 'submit', graph: pipeline.propose() });
    this.world.later(RETRY_MS, () => this.submitPipeline(pipeline));
  }

  /** Cancels a job. The job of a stage stands for its pipeline. */
  private cancel(job: SimJob, master: SimMaster | undefined): void {
    const reason = 'cancelled by the client';
    const pipeline = this.pipelines.find(({ stages }) => stages.some((stage) => stage.job === job));
    (pipeline ?? job).cancelled = true;
    if (pipeline === undefined) master?.step({ kind: 'cancel', job: job.id, reason });
    else master?.pipelines.step({ kind: 'cancel', pipeline: pipeline.id, reason });
  }

  private elect(): SimMaster {
    this.leader = new SimMaster(this, this.journal);
    this.masters.push(this.leader);
    for (const { id, accepted } of this.pipelines) {
      promise(!accepted || this.leader.pipelines.machine.graph(id) !== undefined, 'accepted-job-is-kept', id);
      this.leader.pipelines.show(id);
    }
    // A short history evicts the earlier jobs.
    for (const { id, accepted } of this.historyJobsMax === undefined ? this.jobs : []) {
      promise(!accepted || this.leader.scheduler.spec(id) !== undefined, 'accepted-job-is-kept', id);
      this.leader.show(id);
    }
    return this.leader;
  }

  private startWorker(node: string): void {
    this.workers.set(node, new SimWorker(this, node));
  }

  /** Returns a random running master, if any. It may be a deposed master, because clients cannot distinguish one from the leader. */
  private anyMaster(): SimMaster | undefined {
    const running = this.masters.filter(({ process }) => process.state === 'running');
    return running.length === 0 ? undefined : this.world.random.pick(running);
  }

  private submit(job: SimJob): void {
    const { random } = this.world;
    if (job.accepted) return;
    const plan = random.chance(1, 2) ? job.plan : undefined;
    this.anyMaster()?.step({ kind: 'submit', job: job.id, owner: random.pick(['ann', 'bob']), spec: job.id, plan });
    this.world.later(RETRY_MS, () => this.submit(job));
  }

  /** Schedules random faults. Each run uses only a random subset of the fault kinds, so that some runs have many faults of one kind. */
  private scheduleFaults(): void {
    const { world } = this;
    const { random } = world;
    const all = Object.entries({ ...this.gentleFaults(), ...(this.climate === 'harsh' ? this.harshFaults() : {}) });
    const kinds = random.shuffled(all).slice(random.below(all.length));
    // A gentle run leaves a worker enough time to register between two faults.
    const gapMsMin = this.climate === 'gentle' ? 200 : 1;
    let atMs = 0;
    for (let left = random.between(1, 16); left > 0; left--) {
      const [kind, inject] = random.pick(kinds);
      atMs += random.between(gapMsMin, 600);
      world.later(atMs, () => {
        if (!world.stormy) return;
        world.log('nemesis', kind, '');
        this.faultCounts[kind] = (this.faultCounts[kind] ?? 0) + 1;
        inject();
      });
    }
    world.later(atMs + 500, () => (world.stormy = false));
  }

  private gentleFaults(): Record<string, () => void> {
    const { world } = this;
    return {
      'kill-master': () => {
        this.leader.checkReplay();
        this.leader.process.state = 'dead';
        world.later(world.random.below(100), () => this.elect());
      },
      'depose-master': () => void this.elect(),
      'break-mount': () => {
        // A job may fail if all workers with a good mount are lost. A gentle run always keeps the first two workers.
        const third = this.workers.get('w3');
        if (third !== undefined && this.climate === 'gentle') third.ailment = 'bad-mount';
      },
      'break-sessions': () => {
        for (const session of this.anyMaster()?.sessions.values() ?? []) session.broken ||= world.random.chance(2, 3);
      },
    };
  }

  private harshFaults(): Record<string, () => void> {
    const { world } = this;
    const { random } = world;
    const anyWorker = (): SimWorker => random.pick([...this.workers.values()]);
    return {
      'suspend-master': () => {
        this.leader.process.suspend(random.below(3_000));
        if (random.chance(3, 4)) this.elect();
      },
      'kill-worker': () => {
        const { process, node } = anyWorker();
        if (process.alive) world.later(random.between(30, 1_500), () => this.startWorker(node));
        process.state = 'dead';
      },
      'suspend-worker': () => anyWorker().process.suspend(random.below(3_000)),
      'delete-outputs': () => anyWorker().outputs.clear(),
      'ail-worker': () => {
        anyWorker().ailment = random.pick(['full-disk', 'slow', 'unreachable', 'none']);
      },
      'cut-off-worker': () => {
        anyWorker().ailment = 'cut-off';
      },
      // Only one job is cancelled at random times, so that most jobs run to their end.
      cancel: () => this.cancel(this.pipelines[0]?.stages[0]?.job ?? this.job('j0'), this.anyMaster()),
    };
  }
}
