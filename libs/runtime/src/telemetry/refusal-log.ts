import type { Clock } from '../time/clock';
import type { Log, LogFields } from './log';

/** Maximum number of log lines per rate-limit period for each kind of rejected caller. */
const LINES_MAX = 10;
const PERIOD_US = 10_000_000;
/** Maximum length of a logged string. The limit is needed because untrusted callers supply some strings, such as user names. */
const TEXT_LENGTH_MAX = 200;

interface Tally {
  total: number;
  periodEndUs: number;
  /** Number of log lines written in the current rate-limit period. */
  lines: number;
  /** Number of rejections since the last log line. */
  omitted: number;
}

/** Log of rejected callers. Counts every rejection, but rate-limits the log lines so that an attacker cannot fill the disk. */
export class RefusalLog {
  private readonly tallies = new Map<string, Tally>();

  constructor(
    private readonly log: Log,
    private readonly clock: Pick<Clock, 'monotonicUs'>,
  ) {}

  /**
   * Records a refusal. Each kind has its own limit, so a flood of one kind does not hide other kinds.
   * @param kind fixed word such as `certificate`, used as a metric label; never text from the caller
   */
  note(kind: string, fields: LogFields = {}): void {
    const tally = this.tallies.get(kind) ?? { total: 0, periodEndUs: -Infinity, lines: 0, omitted: 0 };
    this.tallies.set(kind, tally);
    tally.total++;
    const nowUs = this.clock.monotonicUs();
    if (nowUs >= tally.periodEndUs) {
      tally.periodEndUs = nowUs + PERIOD_US;
      tally.lines = 0;
    }
    if (tally.lines === LINES_MAX) {
      tally.omitted++;
      return;
    }
    const { omitted } = tally;
    this.log.warn('refused a caller', { ...truncated(fields), kind, ...(omitted === 0 ? {} : { omitted }) });
    tally.lines++;
    tally.omitted = 0;
  }

  /** Returns the number of refusals since the start, by kind. */
  totals(): Map<string, number> {
    return new Map([...this.tallies].map(([kind, { total }]) => [kind, total]));
  }
}

function truncated(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? value.slice(0, TEXT_LENGTH_MAX) : value,
    ]),
  );
}
