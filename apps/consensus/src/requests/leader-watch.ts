import { type Clock, Ticker, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { EtcdError } from '../state/errors';

/** Number of election timeouts without a leader after which a stream fails. Source: etcd, `maxNoLeaderCnt`. */
const LOOKS_MAX = 3;

interface Watched {
  /** Number of consecutive looks that have found no leader. */
  missing: number;
  readonly fail: (error: EtcdError) => void;
}

/**
 * Refuses and ends the streams that require a leader, once this member has known none for a while. Source: etcd, `monitorLeader`.
 *
 * A follower of etcd believes in a dead leader for an election timeout, and accepts the streams that move over from it. In Synod, the
 * election runs while those streams arrive. A member accepts them all the same, because etcd's client ends all watches of a refused stream.
 */
export class LeaderWatch implements BackgroundTask {
  private readonly watched = new Set<Watched>();
  private readonly ticker: Ticker;
  private hadLeader = false;
  /** Time at which this member started, or last lost its leader. */
  private lostAtUs: number;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly electionTimeoutUs: number,
    private readonly hasLeader: () => boolean,
  ) {
    this.lostAtUs = ports.clock.monotonicUs();
    this.ticker = new Ticker(ports, { busyUs: electionTimeoutUs }, () => this.look());
  }

  /** Reports whether a new stream may begin: this member knows a leader, or has lacked one for less than an election timeout. */
  admits(): boolean {
    return this.noteLeader() || this.ports.clock.monotonicUs() - this.lostAtUs < this.electionTimeoutUs;
  }

  /** Waits for `work` and returns its result. Rejects with `no-leader` if the leader is missing for too long. */
  whileLed<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const watched = { missing: 0, fail: reject };
      this.watched.add(watched);
      this.leaderChanged();
      void work.finally(() => this.watched.delete(watched)).then(resolve, reject);
    });
  }

  leaderChanged(): void {
    if (!this.noteLeader()) this.ticker.wake();
  }

  stop(): void {
    this.ticker.stop();
  }

  /** Reports whether this member knows a leader, and records the time of a loss. */
  private noteLeader(): boolean {
    const hasLeader = this.hasLeader();
    if (this.hadLeader && !hasLeader) this.lostAtUs = this.ports.clock.monotonicUs();
    this.hadLeader = hasLeader;
    return hasLeader;
  }

  private look(): boolean {
    const hasLeader = this.hasLeader();
    for (const watched of this.watched) {
      watched.missing = hasLeader ? 0 : watched.missing + 1;
      if (watched.missing < LOOKS_MAX) continue;
      this.watched.delete(watched);
      watched.fail(new EtcdError('no-leader'));
    }
    return !hasLeader && this.watched.size > 0;
  }
}
