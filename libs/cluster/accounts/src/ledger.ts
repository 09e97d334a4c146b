import { Account, keyOf, type Labels, merged, ownCopy } from './account';
import { folded } from './fold';

export type Window = 'minute' | 'hour';

/** Length of each window, and of the periods in which it moves on. */
export const WINDOWS = {
  minute: { lengthUs: 60_000_000, periodUs: 10_000_000 },
  hour: { lengthUs: 3_600_000_000, periodUs: 300_000_000 },
} as const;

/** Number of accounts in a period. The 20 periods of a node thus hold about 10,000, whose labels have a limited length. */
const PERIOD_ACCOUNTS_MAX = 512;
/** Number of open accounts at which they are closed early. Opening one costs as much as a get, and closing them all holds up the node. */
const OPEN_ACCOUNTS_MAX = 4_096;
/** Number of accounts in a report. */
export const ACCOUNTS_MAX = 1_024;

interface Period {
  readonly startUs: number;
  accounts: readonly Account[];
}

/** Accounts of one node for the last minute and hour, in bounded memory. It has no timer, so an idle node stays asleep. */
export class Ledger {
  /** Time from which the open accounts must be closed, because their period ends or because they are too many. */
  dueUs: number;
  private readonly open = new Map<string, Account>();
  private readonly periods: Record<Window, Period[]> = { minute: [], hour: [] };
  /** Start of the short period to which the open accounts belong. */
  private openedUs: number;

  /** @param closed called when the accounts that `accountOf` has returned must no longer be used */
  constructor(
    private readonly startUs: number,
    private readonly closed: () => void = () => undefined,
  ) {
    this.openedUs = startUs;
    this.dueUs = startUs + WINDOWS.minute.periodUs;
  }

  /** Returns the account to which the caller adds. The caller must call `advance` first if `dueUs` has come. */
  accountOf(given: Labels): Account {
    const labels = ownCopy(given);
    const key = keyOf(labels);
    const account = this.open.get(key) ?? new Account(labels, key);
    if (this.open.set(key, account).size >= OPEN_ACCOUNTS_MAX) this.dueUs = -Infinity;
    return account;
  }

  /** Closes the open accounts if they are due. */
  advance(nowUs: number): void {
    if (nowUs < this.dueUs) return;
    const accounts = folded([...this.open.values()], PERIOD_ACCOUNTS_MAX);
    for (const window of ['minute', 'hour'] as const) {
      const startUs = this.periodAt(window, this.openedUs);
      const last = this.periods[window].at(-1);
      if (last?.startUs === startUs)
        last.accounts = folded(merged([...last.accounts, ...accounts]), PERIOD_ACCOUNTS_MAX);
      else this.periods[window].push({ startUs, accounts });
      this.periods[window] = this.periodsIn(window, nowUs);
    }
    this.open.clear();
    this.openedUs = this.periodAt('minute', nowUs);
    this.dueUs = this.openedUs + WINDOWS.minute.periodUs;
    this.closed();
  }

  /** Returns the accounts of a window, and the time that they cover. @param user the only user to report; by default all */
  report(window: Window, nowUs: number, user?: string): { accounts: readonly Account[]; coveredUs: number } {
    this.advance(nowUs);
    const all = [...this.periodsIn(window, nowUs).flatMap(({ accounts }) => accounts), ...this.open.values()];
    const shown = all.filter(({ labels }) => user === undefined || labels.user === user);
    return { accounts: folded(merged(shown), ACCOUNTS_MAX), coveredUs: nowUs - this.startOf(window, nowUs) };
  }

  private periodsIn(window: Window, nowUs: number): Period[] {
    return this.periods[window].filter(({ startUs }) => startUs >= this.startOf(window, nowUs));
  }

  private startOf(window: Window, nowUs: number): number {
    return this.periodAt(window, Math.max(this.startUs, nowUs - WINDOWS[window].lengthUs));
  }

  /** Returns the start of the period in which a time lies. */
  private periodAt(window: Window, atUs: number): number {
    const { periodUs } = WINDOWS[window];
    return this.startUs + Math.floor((atUs - this.startUs) / periodUs) * periodUs;
  }
}
