import type { Random, Timers } from '@synod/runtime';
import { type Nemesis, verdictLines, type World } from '@synod/simulation';
import { Broken, faultOf, textOf } from './broken';
import type { SeedFault, SeedResult } from './seed-result';
import type { SplitPlan } from './splits/splits';
import type { Tally, Workload } from './workload/workload';

const SECOND_US = 1_000_000;

export interface SeedOptions {
  readonly seed: number;
  /** Present if shards split during the run. */
  readonly splits?: SplitPlan;
  readonly onTraceLine?: (line: string) => void;
}

export interface SeedRunOptions<H> {
  readonly world: World;
  readonly nemesis: Pick<Nemesis, 'counts'>;
  readonly workloads: readonly Workload<H>[];
  readonly tally: Tally;
  /** Maximum pause between two operations of a client. */
  readonly thinkUsMax: number;
  /** Maximum virtual time to wait for each condition, such as the recovery of the cluster. */
  readonly patienceUs: number;
  /** Minimum number of acknowledged operations. A run with fewer proves little, so an area may have only a few such runs. */
  readonly acknowledgedMin: number;
  /** Callback that runs after a timeout. It throws if an invariant is broken, so that the run reports the cause instead of the timeout. */
  readonly excuse: () => void;
}

/** One simulation, either of the whole cluster or only of the consensus service. */
interface Area {
  /** Runs the simulation. Rejects on the first failure. */
  go(): Promise<void>;
  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult;
}

/** Executes a run and returns its result. Never rejects. */
export async function runSeed(begin: () => Area): Promise<SeedResult> {
  const cpu = process.cpuUsage();
  const area = begin();
  let fault: SeedFault | undefined;
  try {
    await area.go();
  } catch (error) {
    fault = faultOf(error);
  }
  const { user, system } = process.cpuUsage(cpu);
  return area.result(fault, (user + system) / 1e6);
}

/** Shared driver for the cluster and consensus simulations. It runs the clients, waits for conditions and collects the checkers' verdicts. */
export class SeedRun<H extends { readonly random: Random; readonly timers: Timers }> {
  private working = 0;
  private ending = false;
  /** Whether the clients got no further although the faults had long ended. */
  private stalled = false;

  constructor(private readonly options: SeedRunOptions<H>) {}

  /**
   * Starts the clients of all workloads.
   * @param hosts client machines, used in turn
   */
  startClients(hosts: readonly (H | undefined)[]): void {
    let machine = 0;
    for (const workload of this.options.workloads) {
      for (let client = 0; client < workload.clients; client++) {
        this.working++;
        void this.loop(workload, hostOf(hosts[machine++ % hosts.length]), client).then(
          () => this.working--,
          (error: unknown) => this.options.world.fail(error),
        );
      }
    }
  }

  /** Stops the clients after `acknowledgedMin` acknowledged operations or the `patienceUs` timeout, whichever comes first. */
  async endClients(): Promise<void> {
    const { world, tally, acknowledgedMin, patienceUs } = this.options;
    // With many faults, the clients may need more time to reach the minimum.
    const enough = (): boolean => tally.acknowledged >= acknowledgedMin;
    if (!(await world.run(enough, patienceUs / 2))) {
      const halfway = tally.acknowledged;
      await world.run(enough, patienceUs / 2);
      this.stalled = tally.acknowledged === halfway;
    }
    this.ending = true;
    await this.until('clients-answered', () => this.working === 0);
  }

  prepare(host: H | undefined): Promise<void> {
    return this.finished('prepared', async () => {
      for (const workload of this.options.workloads) await workload.prepare?.(hostOf(host));
    });
  }

  finish(host: H | undefined): Promise<void> {
    return this.finished('final-reads', async () => {
      for (const workload of this.options.workloads) await workload.finish?.(hostOf(host));
    });
  }

  /** Continues the simulation until `condition` returns true. Rejects if this takes longer than `patienceUs`. */
  async until(name: string, condition: () => boolean): Promise<void> {
    const { world, patienceUs, excuse } = this.options;
    if (await world.run(condition, patienceUs)) return;
    excuse();
    throw new Broken('liveness', name, `not reached within ${patienceUs / SECOND_US} virtual seconds`);
  }

  /** Starts an asynchronous task, and continues the simulation until the task has finished. */
  async finished(name: string, work: () => Promise<void>): Promise<void> {
    let done = false;
    let failed: unknown;
    work().then(
      () => (done = true),
      (error: unknown) => {
        failed = error;
        done = true;
      },
    );
    await this.until(name, () => done);
    if (failed === undefined) return;
    if (failed instanceof Broken) throw failed;
    this.options.excuse();
    throw new Broken('liveness', name, textOf(failed));
  }

  checkHistories(): void {
    for (const workload of this.options.workloads) {
      for (const { name, verdict } of workload.check()) {
        if (verdict.verdict === 'legal') continue;
        const illegal = verdict.verdict === 'illegal';
        const lines = verdictLines(verdict).slice(0, 12).join('\n');
        throw new Broken(illegal ? 'history' : 'crash', illegal ? name : 'checker-undecided', lines);
      }
    }
  }

  /** Throws if the clients did too little. It must be a run's last check, because a merely slow run does not fail its area. */
  checkFloor(): void {
    const { tally, acknowledgedMin } = this.options;
    if (tally.acknowledged >= acknowledgedMin) return;
    const message = `only ${tally.acknowledged} operations were acknowledged, expected at least ${acknowledgedMin}`;
    if (this.stalled) throw new Broken('liveness', 'clients-progress', message);
    throw new Broken('floor', 'seed-floor', message);
  }

  result(fault: SeedFault | undefined, extra: Pick<SeedResult, 'cpuSeconds' | 'leaderChanges' | 'states'>): SeedResult {
    const { world, tally, nemesis } = this.options;
    return {
      seed: world.seed,
      digest: world.trace.digest(),
      virtualSeconds: world.now / SECOND_US,
      events: world.events,
      acknowledged: tally.acknowledged,
      unknown: tally.unknown,
      faults: Object.fromEntries(nemesis.counts()),
      fault,
      trace: fault === undefined ? [] : world.trace.lines(),
      ...extra,
    };
  }

  private async loop(workload: Workload<H>, host: H, client: number): Promise<void> {
    while (!this.ending) {
      await workload.step(host, client);
      const thinkUs = 1 + host.random.below(this.options.thinkUsMax);
      await new Promise<void>((resolve) => void host.timers.after(thinkUs, resolve));
    }
  }
}

function hostOf<H>(host: H | undefined): H {
  if (host === undefined) throw new Broken('crash', 'client-started', 'a client machine has no process');
  return host;
}
