import type { FitnessFlags } from '../links/peer-messages';

/**
 * Way in which a machine is sick:
 * - `loses-packets`: its heartbeats are held up on their way
 * - `stalls`: it sends none for a while, and its connections stay open
 * - `comes-and-goes`: it is unreachable for a while, or restarts
 */
export type Symptom = 'loses-packets' | 'stalls' | 'comes-and-goes';

/** Time that TCP waits before it resends a packet. A heartbeat gets a point for each such time by which it is held up. */
const RESEND_US = 200_000;
/** Share of `RESEND_US` by which a resent heartbeat may seem early, because the one before it was a little late. */
const JITTER = 0.25;
/** Points of an outage of any length. One outage alone is below every limit. */
const OUTAGE_POINTS = 5;
/** Spans of time, with the points from which a peer is unsteady: two outages in the first, or three in the second. */
const WINDOWS = [
  { us: 15_000_000, points: 7 },
  { us: 120_000_000, points: 15 },
] as const;
/** Factor by which an unsteady peer has more points than the sound ones. */
const CONTRAST = 10;

interface Lapse {
  readonly atUs: number;
  readonly symptom: Symptom;
  readonly points: number;
}

/** Recent irregularities of one peer's heartbeats. */
export class Lapses {
  private recent: Lapse[] = [];
  private arrivalUs: number | undefined;
  /** Reading of the peer's clock in its latest heartbeat; undefined before the first one on a connection. */
  private sentUs: number | undefined;

  /** @param outageUs silence that counts as an outage */
  constructor(private readonly outageUs: number) {}

  /** Most frequent kind of the recent lapses. A machine that loses packets has some outages too. */
  get symptom(): Symptom | undefined {
    const kinds = [...Map.groupBy(this.recent, ({ symptom }) => symptom)];
    return kinds.sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
  }

  /** Reports whether the peer has been silent for so long that it is down, rather than sick. */
  isGone(nowUs: number): boolean {
    return nowUs - (this.arrivalUs ?? -Infinity) > WINDOWS[0].us;
  }

  /** Forgets the peer's clock, which a restart may have set back. */
  recordConnection(): void {
    this.sentUs = undefined;
  }

  /** Returns whether the heartbeat ends a lapse. */
  recordHeartbeat(nowUs: number, sentUs: number | undefined, { starved }: FitnessFlags): boolean {
    const pauseUs = sentUs === undefined || this.sentUs === undefined ? undefined : sentUs - this.sentUs;
    // A heartbeat on the express connection has overtaken this one.
    if (pauseUs !== undefined && pauseUs < 0) return false;
    const gapUs = nowUs - (this.arrivalUs ?? nowUs);
    this.arrivalUs = nowUs;
    this.sentUs = sentUs;
    if (gapUs >= this.outageUs) {
      const symptom = pauseUs !== undefined && 2 * pauseUs > gapUs ? 'stalls' : 'comes-and-goes';
      return this.add({ atUs: nowUs, symptom, points: OUTAGE_POINTS });
    }
    // A busy sender holds its own heartbeats up. Its load would follow the leaderships to any other node.
    if (pauseUs === undefined || starved === true) return false;
    const points = Math.floor((gapUs - pauseUs) / RESEND_US + JITTER);
    return points > 0 && this.add({ atUs: nowUs, symptom: 'loses-packets', points });
  }

  /**
   * Reports whether this peer has lapses, while enough others have far fewer. If all links are bad, the cause is this node, or one
   * that all machines share. Invariant `equal-sickness-moves-nothing`.
   * @param others lapses of the other peers that are heard
   * @param soundCount number of peers that this node needs for a majority
   * @param needed number of lapses that this peer must have
   */
  standsOut(others: readonly Lapses[], soundCount: number, needed: 'many' | 'any', nowUs: number): boolean {
    return WINDOWS.some((window) => {
      const points = this.pointsSince(nowUs - window.us);
      const sound = others.filter((other) => CONTRAST * other.pointsSince(nowUs - window.us) <= points);
      return points >= (needed === 'many' ? window.points : 1) && sound.length >= soundCount;
    });
  }

  private pointsSince(startUs: number): number {
    return this.recent.reduce((sum, { atUs, points }) => (atUs > startUs ? sum + points : sum), 0);
  }

  private add(lapse: Lapse): true {
    this.recent = [...this.recent.filter(({ atUs }) => lapse.atUs - atUs < WINDOWS[1].us), lapse];
    return true;
  }
}
