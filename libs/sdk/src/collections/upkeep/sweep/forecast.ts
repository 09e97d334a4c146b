import { Execution, type Plan, type Position, type QueryScope } from '@synod/records';
import { type Clock, SynodError, TimeLeft } from '@synod/runtime';
import type { ProgressForecast } from '../../../api/bulk-work';

/** Number of records that long work will visit, and the time that it still needs. */
export class Forecast {
  private readonly timeLeft: TimeLeft;
  private total: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicUs'>) {
    this.timeLeft = new TimeLeft(clock);
  }

  /** Returns the fields for a report; none until the count has ended. */
  at(visited: number): ProgressForecast {
    if (this.total === undefined) return {};
    const total = Math.max(this.total, visited);
    const remainingMs = this.timeLeft.remainingMs(visited, total);
    return remainingMs === undefined ? { total } : { total, remainingMs };
  }

  /**
   * Runs work, and counts its records at the nodes meanwhile. The work waits for the first step of the count, which is the only one for
   * a small query.
   * @param start progress of earlier calls
   */
  async during<T>(
    scope: QueryScope,
    plan: Plan,
    start: { readonly visited: number; readonly after?: Position },
    work: () => Promise<T>,
  ): Promise<T> {
    const execution = new Execution(scope, plan, { output: 'count', reverse: false, after: start.after });
    let count = start.visited;
    let isWanted = true;
    const step = async (): Promise<boolean> => {
      try {
        count += (await execution.step(Number.MAX_SAFE_INTEGER)).count;
        if (execution.goesOn()) return true;
        this.total = count;
      } catch (error) {
        // The work goes on without a total. If the fault lasts, the work meets it too.
        if (!(error instanceof SynodError)) throw error;
      }
      return false;
    };
    const countRest = async (): Promise<void> => {
      for (let goesOn = true; goesOn;) goesOn = (await step()) && isWanted;
    };
    if (!(await step())) return work();
    const [result] = await Promise.all([work().finally(() => (isWanted = false)), countRest()]);
    return result;
  }
}
