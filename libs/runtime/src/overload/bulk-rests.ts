import type { Task } from './task';

/** Time after a connection's last short request for which the bulk writes of other connections rest. */
const MEMORY_US = 1_000_000;
/** Ratio of a rest to the time that its write took. The flushes, merges and lists of a bulk change fall into the rests too. */
const REST_RATIO = 3;
/** Longest rest for each byte of a demand, and in all. A write that has waited for a distant majority has not kept the node busy. */
const REST_US_MAX = { perByte: 1 / 40, total: 100_000 };
/** Largest share of its caller's remaining time that a rest may take. */
const TIME_LEFT_SHARE = 1 / 8;

/**
 * Makes bulk writes yield to the short requests of other connections. A bulk write is applied in one piece of several milliseconds, so no
 * order of the work could let a get pass it. Instead its answer waits, and its sender, which has few writes in flight, sends the next one
 * later. The node is then free most of the time. The write itself has ended, and holds no key and no room in its lane.
 */
export class BulkRests {
  /** Latest short request, and the time of the latest one from any other connection. */
  private latestFlow: unknown;
  private latestUs = -Infinity;
  private otherUs = -Infinity;

  arrived({ lane, flow, isBulk }: Task, nowUs: number): void {
    if (lane === 'long' || isBulk) return;
    if (flow !== this.latestFlow) this.otherUs = this.latestUs;
    this.latestFlow = flow;
    this.latestUs = nowUs;
  }

  /** Returns the time for which the answer to a bulk write waits; 0 if no other connection needs the node. */
  restUs({ flow, bytes, timeoutUs = Infinity }: Task, arrivedUs: number, nowUs: number): number {
    if (nowUs - (flow === this.latestFlow ? this.otherUs : this.latestUs) > MEMORY_US) return 0;
    const leftUs = Math.max(0, arrivedUs + timeoutUs - nowUs);
    const limitUs = Math.min(REST_US_MAX.total, REST_US_MAX.perByte * bytes, TIME_LEFT_SHARE * leftUs);
    return Math.floor(Math.min(limitUs, REST_RATIO * (nowUs - arrivedUs)));
  }
}
