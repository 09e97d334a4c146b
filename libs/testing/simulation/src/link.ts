import type { Draws } from './draw';
import type { Owner } from './event-heap';
import type { VirtualTime } from './virtual-time';

/** Message delivery that is postponed until the link is unblocked. */
interface Held {
  readonly owner: Owner;
  readonly run: () => void;
}

/** Time after which TCP first sends a lost packet again. It doubles with each further loss. */
const RESEND_US = 200_000;

/** One direction of the network between two machines. Each message has a random delay. No message arrives while a fault blocks the link. */
export class Link {
  readonly draws: Draws;
  private readonly delayMinUs: number;
  private readonly delayMeanUs: number;
  /** Whether a firewall drops the connections that `from` opens. Those that `to` opens still work in both directions. */
  dropsDials = false;
  /** Size of the largest packet that arrives. A larger one stalls its connection for good, as after a wrong MTU. */
  packetBytesMax = Infinity;
  /** Share of the packets of streams that are lost, in thousandths. TCP sends them again. */
  lossPermille = 0;
  private cuts = 0;
  private clogs = 0;
  private held: Held[] = [];

  constructor(
    private readonly time: VirtualTime,
    readonly from: string,
    readonly to: string,
  ) {
    this.draws = time.draws('net', `${from}>${to}`);
    const { delayMinUsMax, delayMeanUsMax, distanceUs } = time.shape.network;
    const self = from === to;
    this.delayMinUs = self ? 10 : 1 + this.draws.below(delayMinUsMax + 1) + (distanceUs?.(from, to) ?? 0);
    this.delayMeanUs = self ? 20 : this.draws.below(delayMeanUsMax + 1);
  }

  /** Whether the link is cut. A cut link loses datagrams. */
  get cut(): boolean {
    return this.cuts > 0;
  }

  /** Whether all messages are blocked. */
  get blocked(): boolean {
    return this.cuts > 0 || this.clogs > 0;
  }

  drawDelayUs(): number {
    return this.delayMinUs + this.draws.exponential(this.delayMeanUs);
  }

  /** Returns the time that the losses of one packet cost. */
  drawResendsUs(): number {
    let totalUs = 0;
    while (this.lossPermille > 0 && this.draws.chance(this.lossPermille, 1000)) totalUs = 2 * totalUs + RESEND_US;
    return totalUs;
  }

  /** Calls `run` after a random network delay. The link may be blocked by then, so `run` must check `holds()` before it delivers anything. */
  carry(owner: Owner, run: () => void, resendsUs = this.drawResendsUs()): void {
    this.time.schedule(resendsUs + this.drawDelayUs(), owner, run);
  }

  /**
   * If the link is blocked, queues `run` and calls it when the link is unblocked. Otherwise does nothing.
   * @returns whether `run` was deferred
   */
  holds(owner: Owner, run: () => void): boolean {
    if (!this.blocked) return false;
    this.held.push({ owner, run });
    return true;
  }

  addCut(): void {
    this.cuts++;
  }

  removeCut(): void {
    if (this.cuts > 0) this.cuts--;
    this.release();
  }

  addClog(): void {
    this.clogs++;
  }

  removeClog(): void {
    if (this.clogs > 0) this.clogs--;
    this.release();
  }

  /** Unblocks the link. */
  clear(): void {
    this.cuts = 0;
    this.clogs = 0;
    this.dropsDials = false;
    this.packetBytesMax = Infinity;
    this.lossPermille = 0;
    this.release();
  }

  private release(): void {
    if (this.blocked) return;
    const waiting = this.held;
    this.held = [];
    for (const { owner, run } of waiting) this.carry(owner, run);
  }
}
