import { setTimeout as sleep } from 'node:timers/promises';
import { type Anomaly, type Verdict, verdictOf, worstOf } from '@synod/simulation';
import { inject, type Injected } from './faults/injection';
import { sabotage } from './faults/sabotage';
import type { Fault, Scheduled } from './faults/schedule';
import type { Cluster } from './machines/cluster';
import type { Load } from './workloads/load';

/** Timeout for each wait while no faults are active. It only serves to detect a hang. */
const PATIENCE_MS = 300_000;
const POLL_MS = 1_000;

/** Fault that has ended. */
export interface FaultRecord {
  readonly kind: Fault['kind'] | 'lasting fault';
  readonly what: string;
  /** Start and end of the fault, on the same clock as the operation histories. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** Measurement that shows the effect of the fault. */
  readonly evidence: string | undefined;
}

export interface RoundResult {
  readonly verdicts: Readonly<Record<string, Verdict>>;
  /** Time from the end of the last fault until all nodes were ready, and every workload had written again. */
  readonly recoveryMs: number;
  /** Time from the end of the other faults until every workload and every shard had written under the lasting fault. */
  readonly progressMs?: number | undefined;
}

/** Error for a cluster that hangs without a fault. */
class Stuck extends Error {}

/** One round: faults under load, healing, final reads, and verdicts. */
export class Round {
  /** Waits for progress under a lasting fault that were in vain. */
  private readonly stalls: Anomaly[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly load: Load,
    private readonly onFault: (record: FaultRecord) => void,
  ) {}

  /**
   * Runs the round with the scheduled faults. With `'sabotage'`, causes a deliberate data loss instead, which the checkers must detect.
   * @param lasting function that starts a fault. That fault begins before the others, and ends only when the clients have made progress in spite of it
   */
  async run(
    faults: readonly (readonly Scheduled[])[] | 'sabotage',
    lasting?: () => Promise<Injected>,
  ): Promise<RoundResult> {
    const { cluster, load } = this;
    const stuck: Anomaly[] = [];
    let recoveryMs = 0;
    let progressMs: number | undefined;
    try {
      await patiently('the initial data', load.start());
      for (const { judge } of cluster.processes) judge.clusterBecame('faulty');
      if (faults === 'sabotage') await sabotage(cluster, () => this.recover());
      else if (lasting === undefined) await this.runLanes(faults);
      else progressMs = await this.runUnder(lasting, faults);
      const healedMs = performance.now();
      await this.recover();
      recoveryMs = performance.now() - healedMs;
      await this.repair();
      for (const { judge } of cluster.processes) judge.clusterBecame('recovered');
      await patiently('the last operations and the final reads', load.finish());
    } catch (error) {
      if (!(error instanceof Stuck)) throw error;
      stuck.push({ name: 'stuck', detail: error.message, operations: [] });
    }
    const verdicts: Record<string, Verdict> = {};
    const checks = [
      ...load.workloads.map(({ workload }) => workload.check()),
      ...cluster.processes.map(({ judge }) => judge.check()),
      { 'errors-are-explained': verdictOf(load.surprises), 'cluster-heals': verdictOf(stuck) },
      { 'progress-under-a-lasting-fault': verdictOf(this.stalls) },
    ];
    for (const [name, verdict] of checks.flatMap((check) => Object.entries(check))) {
      verdicts[name] = worstOf([verdicts[name] ?? { verdict: 'legal' }, verdict]);
    }
    return { verdicts, recoveryMs, progressMs };
  }

  /** Runs the lanes under a lasting fault, and then waits for progress. Returns the time of that wait; undefined if it was in vain. */
  private async runUnder(
    start: () => Promise<Injected>,
    lanes: readonly (readonly Scheduled[])[],
  ): Promise<number | undefined> {
    const fromMs = performance.now();
    const injected = await start();
    await this.runLanes(lanes);
    const calmMs = performance.now();
    let progressMs: number | undefined;
    try {
      await this.untilWritten(calmMs);
      await untilNone('keys without a put', () => this.load.keysWithoutPut());
      progressMs = performance.now() - calmMs;
    } catch (error) {
      if (!(error instanceof Stuck)) throw error;
      this.stalls.push({ name: 'stalled', detail: `under ${injected.what}; ${error.message}`, operations: [] });
    }
    const evidence = await injected.heal();
    this.onFault({ kind: 'lasting fault', what: injected.what, fromMs, untilMs: performance.now(), evidence });
    return progressMs;
  }

  private async runLanes(lanes: readonly (readonly Scheduled[])[]): Promise<void> {
    await Promise.all(lanes.map((lane) => this.runLane(lane)));
  }

  private async runLane(lane: readonly Scheduled[]): Promise<void> {
    for (const { calmMs, lastsMs, fault } of lane) {
      await sleep(calmMs);
      const fromMs = performance.now();
      const injected = await patiently(`the start of a ${fault.kind}`, inject(this.cluster, fault));
      // A move begins only when the cluster has accepted it, which other faults can delay.
      const beganMs = fault.kind === 'move' ? performance.now() : fromMs;
      await sleep(Math.max(0, beganMs + lastsMs - performance.now()));
      const evidence = await patiently(`the end of a ${fault.kind}`, injected.heal());
      this.onFault({ kind: fault.kind, what: injected.what, fromMs, untilMs: performance.now(), evidence });
    }
  }

  /** Waits until every workload has written again, and every node is ready. */
  private async recover(): Promise<void> {
    await this.untilWritten(performance.now());
    await untilReady(this.cluster);
  }

  private untilWritten(sinceMs: number): Promise<void> {
    return untilNone('workloads without a write', () => {
      // A node may end a moment after its disk has room again. Its judge has seen every end.
      this.cluster.start();
      return this.load.idleSince(sinceMs);
    });
  }

  /** Waits under load until no flipped bit is left in a store, and every shard has all its replicas in their places. */
  private async repair(): Promise<void> {
    const { cluster } = this;
    await untilNone('damage and moves', () => patiently('the state of the store', cluster.unrepaired()));
    await untilReady(cluster);
    cluster.forgetDamage();
  }
}

/** Waits until every node is ready. */
export function untilReady(cluster: Cluster): Promise<void> {
  return untilNone('nodes that are not ready', () => cluster.unready());
}

/** Waits for an operation that runs while no faults are active. Rejects if the operation hangs. */
export async function patiently<T>(what: string, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Stuck(`waited ${PATIENCE_MS / 1_000} s for ${what}`)), PATIENCE_MS);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

async function untilNone(what: string, list: () => string[] | Promise<string[]>): Promise<void> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (let names = await list(); names.length > 0; names = await list()) {
    if (performance.now() > deadlineMs)
      throw new Stuck(`${what} after ${PATIENCE_MS / 1_000} s of waiting: ${names.join(', ')}`);
    await sleep(POLL_MS);
  }
}
