import { MUTATE_TIMEOUT_US } from '@synod/routing';
import { type Call, type Cancel, orWithin, SynodError, waitFor, type WaitPorts } from '@synod/runtime';
import type { Chain } from './chain';

/** Call that wants to write a record. */
export interface Writer {
  /** Position in the order of arrival. */
  readonly ticket: number;
  /** Limit of its waits for a turn. */
  readonly call: Call;
  /** Undefined unless the writer waits. */
  wake: ((round: Round) => void) | undefined;
}

/** One read of a record, and the writers that share it. */
export interface Round {
  /** Undefined until a writer has read the record. */
  chain: Chain | undefined;
  /** Writer whose turn it is; undefined once the chain has left. */
  holder: Writer | undefined;
  /** Writers that have had their turn, and await their results. */
  readonly busy: Set<Writer>;
  readonly candidates: Iterator<Writer, undefined>;
  /** Number of writers that had arrived before the read. */
  readonly tickets: number;
  /** Time after which the turn passes to no further writer. */
  closesUs: number;
  cancelClose: Cancel | undefined;
}

/** Number of writers in a round. It shrinks after a failed write, which has wasted the work of all behind it. */
const LENGTH = { min: 2, first: 32, max: 256 };
/** Time for which the writes of a chain wait for the functions and schemas of later writers. */
const PLANNING_US = 20_000;
/** Time after which the next round begins, although a writer is stuck. It halves while no call ends, because many may be stuck alike. */
const PATIENCE = { firstUs: 250_000, roundTrips: 20, minUs: 10_000 };
/** Number of writers of one record. Each takes about a kilobyte. */
const WRITERS_MAX = 1 << 18;

/**
 * Lets the calls of one client take turns at a record, oldest first. Each runs its own code, with its own limits.
 * Turns affect speed only: the shard checks every chain.
 */
export class RecordTurns {
  private readonly writers = new Set<Writer>();
  private round: Round | undefined;
  private tickets = 0;
  private lengthMax = LENGTH.first;
  /** Number of rounds that were overtaken since the last success. */
  private overtaken = 0;
  private cancelOvertake: Cancel | undefined;

  constructor(
    private readonly ports: WaitPorts,
    private readonly roundTripUs: () => number,
  ) {}

  get isEmpty(): boolean {
    return this.writers.size === 0;
  }

  /** @throws {SynodError} `overloaded` */
  enter(call: Call): Writer {
    if (this.writers.size >= WRITERS_MAX)
      throw new SynodError(
        'overloaded',
        `${WRITERS_MAX} writes of one record are in progress; await some before starting more`,
      );
    const writer = {
      ticket: this.tickets++,
      call: orWithin(call, this.ports.clock, MUTATE_TIMEOUT_US),
      wake: undefined,
    };
    this.writers.add(writer);
    return writer;
  }

  /** Ends a writer's part in its round, and waits for its next turn. @throws the errors of `waitFor` */
  next(writer: Writer): Round | Promise<Round> {
    if (this.round === undefined) return this.begin(writer, this.writers.values());
    const turn = new Promise<Round>((wake) => (writer.wake = wake));
    this.release(writer);
    this.overtakeLater();
    return waitFor(this.ports, writer.call, turn, 'earlier writes of the same record');
  }

  /** Gives a round the chain that begins with its read. */
  open(round: Round, chain: Chain): Chain {
    round.closesUs = this.ports.clock.monotonicUs() + PLANNING_US;
    return (round.chain = chain);
  }

  /** Ends the present turn. The next writer builds on the chain, or the chain leaves. */
  pass(round: Round): void {
    const { chain } = round;
    const next = (round.holder = round === this.round ? this.nextIn(round) : undefined);
    if (next === undefined) {
      round.cancelClose?.();
      return chain?.send();
    }
    round.cancelClose ??= this.ports.timers.after(PLANNING_US, () => chain?.send());
    round.busy.add(next);
    wake(next, round);
  }

  /** Adapts the rounds to the result of a turn. */
  record(outcome: 'won' | 'lost'): void {
    if (outcome === 'won') this.overtaken = 0;
    this.lengthMax =
      outcome === 'won' ? Math.min(LENGTH.max, this.lengthMax + 2) : Math.max(LENGTH.min, this.lengthMax / 2);
  }

  leave(writer: Writer): void {
    this.writers.delete(writer);
    this.release(writer);
  }

  private nextIn({ chain, busy, candidates, tickets, closesUs }: Round): Writer | undefined {
    const next = firstWaiting(candidates);
    if (next === undefined || chain?.isOpen !== true) return undefined;
    if (busy.size >= this.lengthMax || this.ports.clock.monotonicUs() > closesUs) return undefined;
    // Invariant `refusals-are-current`: a read says nothing to a call that began after it, unless a later write confirms it.
    return next.ticket < tickets || chain.last !== undefined ? next : undefined;
  }

  private release(writer: Writer): void {
    const { round } = this;
    if (round?.busy.delete(writer) !== true) return;
    if (round.holder === writer) this.pass(round);
    if (round.busy.size === 0) this.beginNext();
  }

  private beginNext(): void {
    this.cancelOvertake?.();
    this.round = this.cancelOvertake = undefined;
    const candidates = this.writers.values();
    const first = firstWaiting(candidates);
    if (first === undefined) return;
    wake(first, this.begin(first, candidates));
    this.overtakeLater();
  }

  private begin(holder: Writer, candidates: Round['candidates']): Round {
    const { tickets } = this;
    return (this.round = {
      chain: undefined,
      holder,
      busy: new Set([holder]),
      candidates,
      tickets,
      closesUs: 0,
      cancelClose: undefined,
    });
  }

  private overtakeLater(): void {
    const us = (PATIENCE.firstUs + PATIENCE.roundTrips * this.roundTripUs()) / 2 ** this.overtaken;
    this.cancelOvertake ??= this.ports.timers.after(Math.max(PATIENCE.minUs, Math.ceil(us)), () => {
      this.overtaken++;
      this.beginNext();
    });
  }
}

function firstWaiting(candidates: Round['candidates']): Writer | undefined {
  for (;;) {
    const { value } = candidates.next();
    if (value === undefined || value.wake !== undefined) return value;
  }
}

function wake(writer: Writer, round: Round): void {
  writer.wake?.(round);
  writer.wake = undefined;
}
