import { SynodError } from '@synod/runtime';
import { drawFaultPlan, Nemesis, type NodePorts, type SimNode, World } from '@synod/simulation';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import { Application } from '../sdk/application';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { splitsOf } from '../splits/splits';
import { SimulatedCluster } from '../simulated-cluster';
import { LIMITED, Limits } from './limits';
import { LONE, LoneRuns } from './lone-runs';
import { type Data, Messages, QUEUE, WORK } from './messages';
import { ONE_SLOT, OneSlot } from './one-slot';
import { Ticks, TICKS } from './ticks';

const SECOND_US = 1_000_000;
/** Length of the phase in which applications work and faults are injected. */
const WORK_US = 10 * SECOND_US;
/** Time limit for each stage. One group may have many messages that hang in each attempt, and the cluster's clock may run at half speed. */
const PATIENCE_US = 120 * SECOND_US;
const PRODUCERS = ['app-1', 'app-2'];
const WORKERS = ['worker-1', 'worker-2', 'worker-3'];
const ENDPOINTS = ['consensus-1:1', 'consensus-2:1', 'consensus-3:1'];
const SHAPE = { consensus: 3, storage: 3, coordinators: 2, clients: 0, shards: 4, sessionRetentionMs: 600_000 };

export const QUEUE_STATES = [
  'dead-after-errors',
  'dead-after-lapses',
  'dead-letter-retried',
  'duplicate-dropped',
  'lease-before-acknowledgement',
  'message-cancelled',
  'purged-from-group',
  'queue-beyond-memory',
  'queue-lease-lost',
  'queue-worker-closed',
  'queue-worker-frozen',
  'queue-worker-killed',
];

/** Simulates producers, and workers that are killed, frozen and closed, on a cluster under faults. Never rejects. */
export function runQueuesSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new QueuesArea(options));
}

class QueuesArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly tally = { acknowledged: 0, unknown: 0, failed: 0 };
  private readonly producers: readonly SimNode<Application>[];
  private readonly workers: readonly SimNode<Application>[];
  private readonly messages: Messages;
  /** Further workload of every third seed. */
  private readonly limits: Limits | undefined;
  /** Further workload of another third of the seeds. */
  private readonly oneSlot: OneSlot | undefined;
  private readonly ticks = new Ticks();
  private readonly loneRuns = new LoneRuns();
  private readonly run: SeedRun<Application>;
  /** Functions that close the worker of a process and start another. */
  private readonly restarts = new Map<Application, () => void>();

  constructor(options: SeedOptions) {
    const { seed } = options;
    const named = (service: string, count: number): string[] =>
      Array.from({ length: count }, (_, index) => `${service}-${index + 1}`);
    const plan = drawFaultPlan(seed, {
      servers: [...named('consensus', 3), ...named('storage', 3), ...named('coordinator', 2)],
      clients: [...PRODUCERS, ...WORKERS],
      horizonUs: WORK_US,
      datagramProtocols: DATAGRAM_PROTOCOLS,
    });
    const world = (this.world = new World({ ...options, shape: plan.shape }));
    this.cluster = new SimulatedCluster(world, { ...SHAPE, logLimits: drawLogLimits(seed) });
    this.nemesis = new Nemesis(world, plan, { leader: () => this.cluster.leader() });
    this.messages = new Messages(world);
    const memory = seed % 4 === 0 ? 'scarce' : 'ample';
    const dispatchBudget = { itemBytes: 0, valueBytes: 1_000, rowsMin: 3 };
    if (memory === 'scarce') this.cluster.prepareStorage = (given) => Promise.resolve({ ...given, dispatchBudget });
    this.limits = seed % 3 === 1 ? new Limits(world, memory) : undefined;
    this.oneSlot = seed % 3 === 2 ? new OneSlot(world) : undefined;
    const client = { role: 'client' } as const;
    this.producers = PRODUCERS.map((name) => world.addNode(name, (ports) => this.application(name, ports), client));
    this.workers = WORKERS.map((name) =>
      world.addNode(name, (ports) => this.work(this.application(name, ports)), client),
    );
    this.run = new SeedRun({
      world,
      nemesis: this.nemesis,
      tally: this.tally,
      workloads: [
        this.messages,
        this.ticks,
        this.loneRuns,
        ...(this.limits ? [this.limits] : []),
        ...(this.oneSlot ? [this.oneSlot] : []),
        ...splitsOf(this.cluster, options.splits),
      ],
      thinkUsMax: 500_000,
      patienceUs: PATIENCE_US,
      acknowledgedMin: this.limits ? 220 : 150,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, nemesis, run, producers, workers } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    for (const node of [...producers, ...workers]) node.start();
    await run.until('client-started', () => producers.every(({ host }) => host !== undefined));
    const app = producers[0]?.host as Application;
    await run.prepare(app);
    nemesis.start();
    cluster.turbulent = world.draws('plan', 'turbulence').chance(1, 2);
    for (const node of workers) this.disturb(node, world.now + WORK_US);
    run.startClients(producers.map(({ host }) => host));
    await world.run(world.now + WORK_US);
    nemesis.heal();
    cluster.turbulent = false;
    await run.endClients();
    await run.until('cluster-heals', () => cluster.healthy);
    await run.finished('schedule-goes-on', () => this.loneRuns.stop(app).then(() => this.ticks.stop(app)));
    await run.finished('queue-runs-empty', () => awaitEmptyQueues(app));
    await run.until('workers-run', () => workers.every(({ state, host }) => state === 'running' && host !== undefined));
    await run.finished('no-handle-left', async () => {
      await Promise.all([...producers, ...workers].map(({ host }) => (host as Application).reconnect()));
    });
    await run.finish(app);
    run.checkHistories();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private application(name: string, ports: NodePorts): Application {
    return new Application(this.world, name, ports, ENDPOINTS, this.tally);
  }

  /** Starts the workers of a process. */
  private work(app: Application): Application {
    const { world, messages, ticks, limits, oneSlot } = this;
    const { queues } = app.synod;
    const onError = (error: unknown, message: unknown): void => {
      if (error instanceof SynodError && error.message.includes('lease')) world.probes.sometimes('queue-lease-lost');
      if (message === undefined && !(error instanceof SynodError)) world.fail(error);
    };
    const kill = (): void => void world.after(1, () => this.kill(app));
    const startOrders = (): void => {
      const worker = queues.work<Data>(QUEUE, { ...WORK, onError }, (message) => messages.handle(app, message, kill));
      this.restarts.set(app, () => {
        this.restarts.delete(app);
        worker.close({ timeoutMs: app.random.below(1_000) }).then(
          () => queues === app.synod.queues && startOrders(),
          (error: unknown) => world.fail(error),
        );
      });
    };
    startOrders();
    queues.work(TICKS, { ...WORK, attemptsMax: Infinity, onError }, (message) => ticks.handle(message));
    queues.work(LONE, { ...WORK, attemptsMax: Infinity, onError }, () => this.loneRuns.handle(app));
    if (limits)
      queues.work(LIMITED, { ...WORK, attemptsMax: Infinity, onError }, (message) => limits.handle(app, message));
    if (oneSlot) {
      const noteError = (error: unknown, message: unknown): void => {
        if (message === undefined) oneSlot.workerFailed();
        onError(error, message);
      };
      const options = { ...WORK, concurrency: 1, attemptsMax: Infinity, onError: noteError };
      queues.work(ONE_SLOT, options, (message) => oneSlot.handle(app, message));
    }
    return app;
  }

  /** Kills a worker's process. Its supervisor starts it again. */
  private kill(app: Application): void {
    const node = this.workers.find(({ host }) => host === app);
    if (node === undefined) return;
    this.world.probes.sometimes('queue-worker-killed');
    node.kill('process');
    this.world.after(SECOND_US / 2, () => node.start());
  }

  /** Kills, freezes or closes a worker from time to time. A freeze often outlasts its leases. */
  private disturb(node: SimNode<Application>, endUs: number): void {
    const { world } = this;
    const draws = world.draws('plan', `faults of ${node.name}`);
    const next = (): void => {
      const afterUs = draws.between(SECOND_US / 2, 5 * SECOND_US);
      if (world.now + afterUs < endUs) world.after(afterUs, strike);
    };
    const strike = (): void => {
      const [app, fault] = [node.host, draws.pick(['kill', 'freeze', 'freeze', 'close'])];
      if (app === undefined) return next();
      if (fault === 'freeze') {
        world.probes.sometimes('queue-worker-frozen');
        node.pause();
        world.after(draws.between(SECOND_US, 3 * SECOND_US), () => {
          node.resume();
          next();
        });
        return;
      }
      if (fault === 'kill') this.kill(app);
      else
        app.timers.after(1, () => {
          world.probes.sometimes('queue-worker-closed');
          this.restarts.get(app)?.();
        });
      next();
    };
    next();
  }
}

async function awaitEmptyQueues(app: Application): Promise<void> {
  for (;;) {
    // A pause with an unknown outcome may commit late.
    await app.synod.queues.resume(LIMITED);
    const all = await app.synod.queues.list({ countMax: Infinity });
    if (all.every(({ waiting, delayed, running }) => waiting + delayed + running === 0)) return;
    await app.sleep(SECOND_US);
  }
}
