import { type Call, orWithin, waitFor, type WaitPorts } from '../call';
import type { Cancel } from '../clock';
import type { SynodError } from '../errors';
import { ServiceTime, waitedTooLong } from './service-time';

/** Time limit for the wait, if the caller has set none. */
const WAIT_US = 30_000_000;
/** Number of calls, running or waiting, below which slow calls are no sign of an overload. */
const CROWD = 4;
/** Share of its time limit that a call should take once it runs. */
const TARGET_SHARE = 1 / 4;

interface Waiter {
  readonly call: Call;
  readonly admit: () => void;
  readonly refuse: (error: SynodError) => void;
  isAdmitted: boolean;
}

/**
 * Limits the number of a client's concurrent calls of one kind. Calls run in the order of their arrival, if they still have the time.
 *
 * If many calls run and some reach their deadlines, the servers spread their time over too many calls. The limit then falls until calls are
 * quick again, and rises while they are. It is restored when no call is left.
 */
export class Turnstile {
  private running = 0;
  private limit: number;
  private readonly waiting = new Set<Waiter>();
  private readonly serviceTime = new ServiceTime();

  constructor(
    private readonly ports: WaitPorts,
    private readonly runningMax: number,
    /** Time at which a call last ended before its deadline. If none does, the cause is an outage, and a lower limit would not help. */
    private readonly progress = { atUs: -Infinity },
    /** Called when the last call has left. */
    private readonly emptied?: () => void,
  ) {
    this.limit = runningMax;
  }

  /** @throws the errors of `work` and of `enter` */
  async run<T>(call: Call, work: () => Promise<T>): Promise<T> {
    const entered = this.enter(call);
    const leave = entered instanceof Promise ? await entered : entered;
    try {
      return await work();
    } finally {
      leave();
    }
  }

  /**
   * Takes a place among the running calls. Returns a promise only if the call must wait.
   * @returns function that gives the place up; call it once
   * @throws the errors of `waitFor`; {SynodError} `overloaded` if the wait has left too little time
   */
  enter(call: Call): Cancel | Promise<Cancel> {
    if (this.running >= this.limit) return this.wait(call).then(() => this.begin(call));
    this.running++;
    return this.begin(call);
  }

  private begin({ deadlineUs, timeoutUs }: Call): Cancel {
    const { clock } = this.ports;
    const [startUs, company] = [clock.monotonicUs(), this.running];
    return () => {
      const nowUs = clock.monotonicUs();
      const slowness = (nowUs - startUs) / (TARGET_SHARE * timeoutUs);
      const isLate = nowUs >= deadlineUs;
      const isCongested =
        isLate && this.progress.atUs > startUs - 4 * timeoutUs && this.running + this.waiting.size >= CROWD;
      if (!isLate) this.progress.atUs = nowUs;
      if (slowness > 1 && (isCongested || this.limit < this.runningMax))
        this.limit = Math.max(1, Math.min(this.limit, Math.floor(company / slowness)));
      else if (!isLate && slowness < 1 / 2) this.limit = Math.min(this.runningMax, this.limit + 1 / this.limit);
      this.serviceTime.record(nowUs - startUs);
      this.passOn();
    };
  }

  private async wait(call: Call): Promise<void> {
    let waiter!: Waiter;
    const turn = new Promise<void>((admit, refuse) => (waiter = { call, admit, refuse, isAdmitted: false }));
    this.waiting.add(waiter);
    try {
      await waitFor(this.ports, orWithin(call, this.ports.clock, WAIT_US), turn, 'earlier calls');
    } catch (error) {
      this.waiting.delete(waiter);
      if (waiter.isAdmitted) this.passOn();
      throw error;
    }
  }

  private passOn(): void {
    this.running--;
    for (const waiter of this.waiting) {
      if (this.running >= this.limit) return;
      this.waiting.delete(waiter);
      // The last waiter displaces nobody, so it may always try.
      if (this.waiting.size > 0 && this.serviceTime.isTooLate(waiter.call, this.ports.clock.monotonicUs())) {
        waiter.refuse(waitedTooLong(waiter.call));
        continue;
      }
      this.running++;
      waiter.isAdmitted = true;
      waiter.admit();
    }
    if (this.running > 0) return;
    this.limit = this.runningMax;
    this.emptied?.();
  }
}

/** One turnstile for each name that has calls, such as a lock. It sets no limit until calls of that name reach their deadlines. */
export class Turnstiles {
  private readonly byName = new Map<string, Turnstile>();
  private readonly progress = { atUs: -Infinity };

  constructor(private readonly ports: WaitPorts) {}

  /** The caller must enter the turnstile at once. */
  of(name: string): Turnstile {
    const turnstile =
      this.byName.get(name) ?? new Turnstile(this.ports, Infinity, this.progress, () => this.byName.delete(name));
    this.byName.set(name, turnstile);
    return turnstile;
  }
}
