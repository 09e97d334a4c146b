import { BUSY_CALLS, type ClientPorts, type Cost, type ShardRouter, Waves } from '@synod/routing';
import { Turnstiles } from '@synod/runtime';
import { LocalTurns } from './local-turns';
import type { Member } from './sharing/member';
import { PopularKeys } from './sharing/popular-keys';

/** State of one transaction that decides whether its requests travel in waves. */
export interface Pace {
  isContended: boolean;
}

/** Queues that all transactions of one client share. After a conflict, a transaction passes `contended`, `turns`, and then its claims. */
export class Traffic {
  /** Admission of the transactions that have met a conflict, by its key. */
  readonly contended: Turnstiles;
  readonly turns: LocalTurns<Member>;
  readonly popular: PopularKeys;
  /** Number of running transactions that have met no contention. */
  private uncontendedCount = 0;
  private readonly waves: Waves;

  constructor(ports: ClientPorts, { waits, roundTripUs }: ShardRouter) {
    this.contended = new Turnstiles(waits);
    this.turns = new LocalTurns(waits);
    this.popular = new PopularKeys(ports.clock);
    this.waves = new Waves(ports, roundTripUs, ports.tracer);
  }

  /** Counts a transaction that begins. */
  enter(): Pace {
    this.uncontendedCount++;
    return { isContended: false };
  }

  /** Stops counting a transaction, because it has met contention or has ended. */
  leave(pace: Pace): void {
    if (!pace.isContended) this.uncontendedCount--;
    pace.isContended = true;
  }

  /** Sends a request, in a wave if the client is busy. A contended transaction sends at once, because others wait for it. */
  send<T>({ isContended }: Pace, send: () => Promise<T>, cost?: Cost): Promise<T> {
    const isBusy = (this.uncontendedCount >= BUSY_CALLS && !isContended) || this.turns.waitingCount >= BUSY_CALLS;
    return isBusy ? this.waves.join(send, cost) : send();
  }
}
