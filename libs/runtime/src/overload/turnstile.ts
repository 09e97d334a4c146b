import { type Call, orWithin, waitFor, type WaitPorts } from '../call';
import type { Cancel } from '../time/clock';
import type { SynodError } from '../errors';
import { AdmissionWindow } from './admission-window';
import { waitedTooLong } from './service-time';

/** Time limit for the wait, if the caller has set none. */
const WAIT_US = 30_000_000;

interface Waiter {
  readonly call: Call;
  readonly admit: () => void;
  readonly refuse: (error: SynodError) => void;
  isAdmitted: boolean;
}

/** Queue that admits a client's calls of one kind, as many at a time as its `AdmissionWindow` allows. */
export class Turnstile {
  private running = 0;
  private readonly window: AdmissionWindow;
  private readonly waiting = new Set<Waiter>();

  constructor(
    private readonly ports: WaitPorts,
    /** Most calls at a time. An overload lowers a plain number down to 1, which does not help calls that share their slow work. */
    limit: number | { readonly fixed: number },
    progress?: { atUs: number },
    /** Called when the last call has left. */
    private readonly emptied?: () => void,
  ) {
    const [min, max] = typeof limit === 'number' ? [1, limit] : [limit.fixed, limit.fixed];
    this.window = new AdmissionWindow({ min, max, growth: (size) => 1 / size }, progress);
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
    if (this.running >= this.window.size) return this.wait(call).then(() => this.begin(call));
    this.running++;
    return this.begin(call);
  }

  /** Admits one call fewer at a time, because a node's refusal has spoiled the work of a running call. */
  narrow(): void {
    this.window.narrow();
  }

  private begin(call: Call): Cancel {
    const { clock } = this.ports;
    const [startUs, load] = [clock.monotonicUs(), this.running];
    return () => {
      const callCount = this.running + this.waiting.size;
      this.window.record({ call, startUs, load, callCount }, clock.monotonicUs());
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
      if (this.running >= this.window.size) return;
      this.waiting.delete(waiter);
      if (this.window.refuses(waiter.call, this.waiting.size, this.ports.clock.monotonicUs())) {
        waiter.refuse(waitedTooLong(waiter.call));
        continue;
      }
      this.running++;
      waiter.isAdmitted = true;
      waiter.admit();
    }
    if (this.running > 0) return;
    this.window.reset();
    this.emptied?.();
  }
}

/** One turnstile for each name that has calls, such as a key. Without `runningMax`, it sets no limit until calls reach their deadlines. */
export class Turnstiles {
  private readonly byName = new Map<string, Turnstile>();
  private readonly progress = { atUs: -Infinity };

  constructor(
    private readonly ports: WaitPorts,
    private readonly runningMax = Infinity,
  ) {}

  /** The caller must enter the turnstile at once. */
  of(name: string): Turnstile {
    const turnstile =
      this.byName.get(name) ??
      new Turnstile(this.ports, this.runningMax, this.progress, () => this.byName.delete(name));
    this.byName.set(name, turnstile);
    return turnstile;
  }
}
