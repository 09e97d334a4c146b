import type { Cancel, Clock, Timers } from '@synod/runtime';
import { type Allowed, allowedBy } from './source-text';

/** Number of functions that a client remembers. Further ones take no shortcuts. */
const FUNCTIONS_MAX = 1_000;
/** Pause after a conflict or a wasted early read. Under contention, the next conflict extends it. */
const EARLY_PAUSE_US = 1_000_000;

interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Lessons from the earlier runs of one function. They only choose shortcuts: no transaction's outcome depends on them. */
export class Habit {
  private hasReturned = false;
  private earlyFromUs: number;
  private mayGuess: boolean;

  constructor(
    private readonly ports: Ports,
    allowed: Allowed,
  ) {
    this.earlyFromUs = allowed.earlyReads ? -Infinity : Infinity;
    this.mayGuess = allowed.guesses;
  }

  /** Whether the function may begin before its timestamp. */
  get beginsEarly(): boolean {
    return this.hasReturned && this.ports.clock.monotonicUs() >= this.earlyFromUs;
  }

  /** Whether its inserts may guess their rows. */
  get guesses(): boolean {
    return this.hasReturned && this.mayGuess;
  }

  noteReturn(): void {
    this.hasReturned = true;
  }

  pauseEarlyReads(): void {
    this.earlyFromUs = Math.max(this.earlyFromUs, this.ports.clock.monotonicUs() + EARLY_PAUSE_US);
  }

  endEarlyReads(): void {
    this.earlyFromUs = Infinity;
  }

  /** Ends the guesses unless the caller cancels that in this turn of the event loop. */
  endGuessesAfterTurn(): Cancel | undefined {
    return this.mayGuess ? this.ports.timers.after(0, () => this.endGuesses()) : undefined;
  }

  endGuesses(): void {
    this.mayGuess = false;
  }
}

/** Habits of a client's functions, by their source text. Most transactions get a new closure, so its identity would say nothing. */
export class Habits {
  private readonly known = new Map<string, Habit>();

  constructor(private readonly ports: Ports) {}

  of(source: string): Habit | undefined {
    const known = this.known.get(source);
    if (known !== undefined || this.known.size >= FUNCTIONS_MAX) return known;
    const habit = new Habit(this.ports, allowedBy(source));
    this.known.set(source, habit);
    return habit;
  }
}
