/** Behaviour of the network in one run, apart from planned faults. Times are virtual microseconds. */
export interface NetworkShape {
  /** Upper bound for a link's base latency. Each direction of a link gets a random base latency. */
  readonly delayMinUsMax: number;
  /** Upper bound for a link's mean jitter. Each direction of a link gets a random mean, and its jitter is exponentially distributed. */
  readonly delayMeanUsMax: number;
  /** Returns the time that the distance between two machines adds to each message. By default, all stand side by side. */
  readonly distanceUs?: (from: string, to: string) => number;
  /** Names of the protocols whose messages the network may lose, duplicate and reorder. */
  readonly datagramProtocols: readonly string[];
  readonly lossPermille: number;
  readonly duplicatePermille: number;
  /** Maximum number of messages in flight in each direction of a connection. */
  readonly queueMax: number;
  /** Whether messages pass through their protocol's codec. If false, they are delivered as frozen objects. */
  readonly codec: boolean;
  /** Time limit for opening a connection. */
  readonly dialTimeoutUs: number;
  /** Probability, in thousandths, that connecting over a blocked link fails immediately instead of timing out. */
  readonly rejectPermille: number;
  /** Minimum delay before a silent connection times out. */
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

/** Settings for how late timers fire in a simulation. The delays imitate a real event loop. */
export interface TimerShape {
  /** Maximum lateness of a timer. Zero-delay timers are never late. */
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
