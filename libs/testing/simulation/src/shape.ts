/** Behaviour of the network in one run, apart from planned faults. Times are virtual microseconds. */
export interface NetworkShape {
  /** Upper bound for a link's base latency, which is chosen at random for each direction. */
  readonly delayMinUsMax: number;
  /**
   * Upper bound for a link's mean jitter. Jitter is exponentially distributed, with a mean chosen at random for each direction of each
   * link.
   */
  readonly delayMeanUsMax: number;
  /** Names of the protocols whose messages the network may lose, duplicate and reorder. */
  readonly datagramProtocols: readonly string[];
  readonly lossPermille: number;
  readonly duplicatePermille: number;
  /** Maximum number of messages in flight in each direction of a connection. */
  readonly queueMax: number;
  /**
   * Whether messages are encoded to bytes with the codec of their protocol. Otherwise they travel as frozen objects.
   */
  readonly codec: boolean;
  /** Time limit for opening a connection. */
  readonly dialTimeoutUs: number;
  /** Probability, per thousand, that a connection attempt over a cut link is refused immediately instead of timing out. */
  readonly rejectPermille: number;
  /** Minimum time that a connection stays open after one end has stopped answering. */
  readonly silenceMinUs: number;
  readonly silenceMaxUs: number;
}

/** Durations of disk calls in one run, in virtual microseconds. */
export interface DiskShape {
  readonly readMeanUs: number;
  readonly writeMeanUs: number;
  readonly syncMinUs: number;
  readonly syncMeanUs: number;
}

/** Extra delay added to timers in one run, to imitate a real event loop that fires timers late. */
export interface TimerShape {
  /** Maximum time by which a timer may fire late. Applies only to timers with a nonzero delay. */
  readonly latenessUsMax: number;
  /** Maximum time until a zero-delay timer fires. */
  readonly turnUsMax: number;
}

export interface WorldShape {
  readonly network: NetworkShape;
  readonly disk: DiskShape;
  readonly timers: TimerShape;
}

/** Simulation parameters for a local network without faults. */
export const CALM: WorldShape = {
  network: {
    delayMinUsMax: 200,
    delayMeanUsMax: 300,
    datagramProtocols: [],
    lossPermille: 0,
    duplicatePermille: 0,
    queueMax: 10_000,
    codec: false,
    dialTimeoutUs: 3_000_000,
    rejectPermille: 0,
    silenceMinUs: 1_000_000,
    silenceMaxUs: 8_000_000,
  },
  disk: { readMeanUs: 40, writeMeanUs: 30, syncMinUs: 200, syncMeanUs: 600 },
  timers: { latenessUsMax: 1_000, turnUsMax: 0 },
};

/** Returns the simulation settings for a fault-free local network, with the given overrides. */
export function calmBut(network: Partial<NetworkShape>): WorldShape {
  return { ...CALM, network: { ...CALM.network, ...network } };
}
