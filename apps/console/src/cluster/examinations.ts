import type { Clock } from '@synod/runtime';
import type { NodeAddress } from '@synod/sdk';
import type { Diagnosis, Examination } from '../api';
import type { Target } from '../connection';

/**
 * Rules of `synod doctor`, which the command line supplies. `token` is the visitor's; undefined in a cluster without users.
 * @param silent nodes that the console shows as silent. The cluster forgets a coordinator, master or worker seconds after its end.
 */
export type Doctor = (
  target: Target,
  visitor: { readonly token: string | undefined; readonly isRoot: boolean },
  silent: readonly NodeAddress[],
) => Promise<Diagnosis>;

/** Pauses between two examinations: usually, and after the state of the cluster has changed. */
const PAUSE_US = { usual: 30_000_000, afterChange: 5_000_000 };
/** Age from which findings no longer count in the line at the top. */
const STALE_US = 2 * PAUSE_US.usual;

/** Latest examination of one session. At most one runs at a time, however many tabs ask, and none while nobody asks. */
export class Examinations {
  private latest: { readonly result: Promise<Examination>; readonly state: string; endedUs: number } | undefined;
  private problems = { count: 0, outage: '', atUs: 0 };

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'>) {}

  /** Returns the latest result, which may be a failure, or examines again. @param state any text that changes with the cluster's health */
  current(state: string, examine: () => Promise<Examination>): Promise<Examination> {
    const { clock, latest } = this;
    const pauseUs = latest?.state === state ? PAUSE_US.usual : PAUSE_US.afterChange;
    if (latest !== undefined && clock.monotonicUs() < latest.endedUs + pauseUs) return latest.result;
    const result: Promise<Examination> = examine()
      .then((found) => {
        const count = found.findings.filter(({ severity }) => severity === 'problem').length;
        this.problems = { count, outage: found.outage, atUs: clock.monotonicUs() };
        return found;
      })
      .finally(() => (next.endedUs = clock.monotonicUs()));
    const next = { result, state, endedUs: Infinity };
    this.latest = next;
    return result;
  }

  /** Returns the number of problems that a recent examination has found during this outage. */
  problemCount(outage: string): number {
    const { problems, clock } = this;
    return problems.outage === outage && clock.monotonicUs() - problems.atUs < STALE_US ? problems.count : 0;
  }
}
