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

/** Ends the streams that require a leader, once this member has known none for several election timeouts. Source: etcd, `monitorLeader`. */
export class LeaderWatch implements BackgroundTask {
  private readonly watched = new Set<Watched>();
  private readonly ticker: Ticker;

  constructor(
    ports: { readonly clock: Clock; readonly timers: Timers },
    electionTimeoutUs: number,
    private readonly hasLeader: () => boolean,
  ) {
    this.ticker = new Ticker(ports, { busyUs: electionTimeoutUs }, () => this.look());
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
    if (!this.hasLeader()) this.ticker.wake();
  }

  stop(): void {
    this.ticker.stop();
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
