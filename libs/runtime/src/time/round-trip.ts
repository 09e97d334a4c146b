/** Shortest time and fewest samples after which older samples begin to be forgotten. A route can become longer. */
const EPOCH_US = 30_000_000;
const EPOCH_SAMPLES = 16;
/** Number of samples from which the estimate counts. The first ones include handshakes and compilation. */
const SAMPLES_MIN = 4;
/** Largest ratio of an epoch's mean sample to its shortest one, at which the epoch shows a route and not a queue. */
const SPREAD_MAX = 2;
/** Length of the round trip that pays for one batch in flight. The rate of batches then stays that of a local network. */
const US_PER_BATCH = 1_500;
const DEPTH_MAX = 32;

/**
 * Estimate of a network's round trip: the shortest recent sample. Load lengthens most samples, but hardly the shortest one. An overload
 * lengthens all of them, though by very different amounts. So the estimate rises only after an epoch whose samples agree.
 * Source: Cardwell et al., "BBR: Congestion-Based Congestion Control", ACM Queue 2016 (RTprop).
 */
export class RoundTrip {
  private earlierUs = Infinity;
  private epoch = { shortestUs: Infinity, totalUs: 0, samples: 0, startUs: 0 };

  /** Whether there are enough samples for `us`. */
  get isKnown(): boolean {
    return this.epoch.samples >= SAMPLES_MIN || this.earlierUs < Infinity;
  }

  /** Round trip in microseconds; 0 while it is unknown. */
  get us(): number {
    return this.isKnown ? this.upperBoundUs : 0;
  }

  /** Like `us`, but from the first sample on. For time limits, which had better be too long than too short. */
  get upperBoundUs(): number {
    return this.epoch.samples === 0 ? 0 : Math.min(this.earlierUs, this.epoch.shortestUs);
  }

  record(sentUs: number, answeredUs: number): void {
    if (this.epoch.samples >= EPOCH_SAMPLES && answeredUs - this.epoch.startUs >= EPOCH_US) {
      const { shortestUs, totalUs, samples } = this.epoch;
      this.earlierUs = totalUs <= SPREAD_MAX * samples * shortestUs ? shortestUs : this.upperBoundUs;
      this.epoch = { shortestUs: Infinity, totalUs: 0, samples: 0, startUs: 0 };
    }
    const { epoch } = this;
    if (epoch.samples++ === 0) epoch.startUs = answeredUs;
    const sampleUs = Math.max(0, answeredUs - sentUs);
    epoch.shortestUs = Math.min(epoch.shortestUs, sampleUs);
    epoch.totalUs += sampleUs;
  }
}

/**
 * Returns the number of batches that a sender keeps in flight. Near its receiver that is one: waiting for it makes the next batch larger,
 * and saves processor time. Far from it, the same wait would cost a round trip (decision 0081).
 */
export function pipelineDepth(roundTripUs: number): number {
  return Math.min(DEPTH_MAX, Math.max(1, Math.floor(roundTripUs / US_PER_BATCH)));
}

/**
 * Returns the time for which a batch may wait for further work. The batches in flight share `sharedUs`, so the wait shrinks with the
 * distance: far from the receiver, the next batch leaves soon anyway.
 */
export function gatheringUs(sharedUs: number, roundTripUs: number): number {
  return Math.floor(sharedUs / pipelineDepth(roundTripUs));
}

/** Spreads the batches in flight evenly over the time that one takes. If the receiver slows down, batches become rarer and larger. */
export class BatchSpacing {
  private latestStartUs = 0;
  private batchUs = 0;

  constructor(
    private readonly clock: { monotonicUs(): number },
    private readonly roundTripUs: () => number,
    /** Longest wait for the previous batch, so that one that gets no answer does not block the others. */
    private readonly waitUsMax: number,
  ) {}

  get depth(): number {
    return pipelineDepth(this.roundTripUs());
  }

  /** Time from now after which the next batch leaves, even if the latest one has not ended. */
  get waitUs(): number {
    const { depth, waitUsMax } = this;
    if (depth === 1) return waitUsMax;
    const gapUs = Math.min(waitUsMax, Math.floor(this.batchUs / depth));
    return Math.max(0, this.latestStartUs + gapUs - this.clock.monotonicUs());
  }

  /** Records that a batch leaves. Returns the argument for `ended`. */
  started(): number {
    return (this.latestStartUs = this.clock.monotonicUs());
  }

  ended(startUs: number): void {
    this.batchUs = this.clock.monotonicUs() - startUs;
  }
}
