import type { Clock } from '@synod/runtime';

/** Number of functions that a client remembers. Further ones take no shortcuts. */
const FUNCTIONS_MAX = 1_000;
/** Pause after a conflict or a wasted early read. Under contention, the next conflict extends it. */
const EARLY_PAUSE_US = 1_000_000;
/** Pause after a duplicate. It is long, because a wrong guess costs a commit and a run of the function. */
const GUESS_PAUSE_US = 60_000_000;
/** Sign that a function expects errors. It might note a wrong success in a variable that outlives the run. */
const HANDLES_ERRORS = /\b(catch|allSettled)\b/;

/** Lessons from the earlier runs of one function. They only choose shortcuts: no transaction's outcome depends on them. */
export class Habit {
  private hasReturned = false;
  private earlyFromUs = -Infinity;
  private guessesFromUs = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'>) {}

  /** Whether the function may begin before its timestamp. */
  get beginsEarly(): boolean {
    return this.hasReturned && this.clock.monotonicUs() >= this.earlyFromUs;
  }

  /** Whether its inserts may guess their rows. */
  get guesses(): boolean {
    return this.hasReturned && this.clock.monotonicUs() >= this.guessesFromUs;
  }

  noteReturn(): void {
    this.hasReturned = true;
  }

  pauseEarlyReads(): void {
    this.earlyFromUs = Math.max(this.earlyFromUs, this.clock.monotonicUs() + EARLY_PAUSE_US);
  }

  endEarlyReads(): void {
    this.earlyFromUs = Infinity;
  }

  pauseGuesses(): void {
    this.guessesFromUs = Math.max(this.guessesFromUs, this.clock.monotonicUs() + GUESS_PAUSE_US);
  }

  endGuesses(): void {
    this.guessesFromUs = Infinity;
  }
}

/** Habits of a client's functions, by their source text. Most transactions get a new closure, so its identity would say nothing. */
export class Habits {
  private readonly known = new Map<string, Habit>();

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'>) {}

  of(source: string): Habit | undefined {
    const known = this.known.get(source);
    if (known !== undefined || this.known.size >= FUNCTIONS_MAX) return known;
    const habit = new Habit(this.clock);
    if (HANDLES_ERRORS.test(source)) habit.endGuesses();
    this.known.set(source, habit);
    return habit;
  }
}
