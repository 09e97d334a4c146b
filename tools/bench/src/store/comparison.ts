import { availableParallelism } from 'node:os';
import { closedLoop, type Contender, type Figures, figuresOf, inTurns, type Sample, table, whole } from '../measure';
import { type System, usageOf } from './system';

const TURNS = { rounds: 3, seconds: 3 };

/** Work to benchmark: an operation that this process repeats, or a load that other processes generate. */
type Work =
  | { readonly operation: () => Promise<unknown> }
  | { readonly load: (inflight: number, seconds: number) => Promise<Sample> };

/** System under test, with the work to benchmark. */
export type Side = Work & { readonly name: string; readonly system: Pick<System, 'processes'> };

/** Benchmarks several systems in turn. Collects their throughput and resource use in a table. */
export class Comparison {
  private readonly rows = [['', '', 'per second', 'ratio', 'p50 ms', 'p99 ms', 'CPU µs', 'bytes written', 'stolen']];

  /** @param only pattern that selects workloads by name */
  constructor(
    private readonly say: (text: string) => void,
    private readonly only: RegExp,
    private readonly turns = TURNS,
  ) {}

  /**
   * Benchmarks one workload on several systems, with the first as the baseline.
   * @param sides systems to compare; an entry is undefined if its system is not installed
   */
  async run(name: string, inflight: number, sides: readonly (Side | undefined)[]): Promise<Figures[]> {
    if (!this.only.test(name)) return [];
    this.say(name);
    const meters = sides.filter((side) => side !== undefined).map((side) => new Meter(side, inflight));
    const figures = await inTurns(meters, { ...this.turns, say: this.say });
    this.addRows(name, meters, figures, figures[0]);
    return figures;
  }

  /**
   * Measures one system over consecutive periods, without a warm-up. The last period is the baseline for the reported ratios.
   * @param endsSeconds end of each period, in seconds after this call
   */
  async runOverTime(
    name: string,
    inflight: number,
    side: Work & Pick<Side, 'system'>,
    endsSeconds: readonly number[],
  ): Promise<void> {
    const meters: Meter[] = [];
    const figures: Figures[] = [];
    for (const [index, end] of endsSeconds.entries()) {
      const start = endsSeconds[index - 1] ?? 0;
      const meter = new Meter({ ...side, name: `${start} to ${end} s` }, inflight, 0);
      meters.push(meter);
      figures.push(figuresOf(meter.name, [await meter.run(end - start)]));
    }
    this.addRows(name, meters, figures, figures.at(-1));
  }

  toString(): string {
    return table(this.rows);
  }

  private addRows(
    name: string,
    meters: readonly Meter[],
    figures: readonly Figures[],
    base: Figures | undefined,
  ): void {
    figures.forEach(({ perSecond, p50Ms, p99Ms }, index) => {
      const meter = meters[index] as Meter;
      const fractions = [perSecond / (base?.perSecond ?? NaN), p50Ms, p99Ms].map((value) => value.toFixed(2));
      this.rows.push([index === 0 ? name : '', meter.name, whole(perSecond), ...fractions, ...meter.costs()]);
      this.say(`${meter.name}, CPU µs for each operation: ${meter.cpuByRole()}`);
    });
  }
}

/** Runs the benchmark load on one system and measures its resource usage, excluding the warm-up. */
class Meter implements Contender {
  readonly name: string;
  private readonly cpuUs = new Map<string, number>();
  private readonly total = { operations: 0, seconds: 0, writtenBytes: 0, stolenUs: 0 };
  private runs = 0;

  constructor(
    private readonly side: Side,
    private readonly inflight: number,
    private readonly warmUpRuns = 1,
  ) {
    this.name = side.name;
  }

  async run(seconds: number): Promise<Sample> {
    const { side, inflight, cpuUs, total } = this;
    const before = usageOf(side.system);
    const sample = await ('load' in side
      ? side.load(inflight, seconds)
      : closedLoop(inflight, seconds, side.operation));
    const after = usageOf(side.system);
    if (this.runs++ < this.warmUpRuns) return sample;
    for (const [role, us] of after.cpuUs) cpuUs.set(role, (cpuUs.get(role) ?? 0) + us - (before.cpuUs.get(role) ?? 0));
    total.operations += sample.operations;
    total.seconds += sample.seconds;
    total.writtenBytes += after.writtenBytes - before.writtenBytes;
    total.stolenUs += after.stolenUs - before.stolenUs;
    return sample;
  }

  /** Returns three table cells: CPU time per operation, bytes written per operation, and the percentage of CPU steal time. */
  costs(): string[] {
    const { operations, seconds, writtenBytes, stolenUs } = this.total;
    const cpuUs = [...this.cpuUs.values()].reduce((sum, us) => sum + us, 0);
    const stolen = stolenUs / 1e6 / seconds / availableParallelism();
    return [whole(cpuUs / operations), whole(writtenBytes / operations), `${whole(100 * stolen)} %`];
  }

  cpuByRole(): string {
    return [...this.cpuUs].map(([role, us]) => `${role} ${(us / this.total.operations).toFixed(1)}`).join(', ');
  }
}
