import type { Clock, Random } from '@synod/runtime';
import { keyBytes, keyText } from '../../state/rows/key-text';

/** Length of one window. The estimate covers the current and the previous window. */
const WINDOW_US = 5_000_000;
/** Maximum number of key accesses sampled per time window. A key that gets 1% of the accesses appears about 5 times in the sample. */
const SAMPLE_SIZE = 512;
/** Minimum number of times that a key must appear in the sample to count as hot. Not applied if the sample contains every access. */
const APPEARANCES_MIN = 3;

interface Window {
  readonly startUs: number;
  /** Number of accesses in the window. */
  count: number;
  readonly sample: { readonly key: string; readonly use: 'reads' | 'writes' }[];
}

export interface HotKey {
  readonly key: Buffer;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

/**
 * Estimates the most used keys from a uniform sample of the recent accesses. Most accesses cost one random number.
 * Source: Vitter, "Random Sampling with a Reservoir", 1985, algorithm R.
 */
export class HotKeys {
  private current: Window;
  private previous: Window | undefined;

  constructor(private readonly ports: { readonly clock: Clock; readonly random: Random }) {
    this.current = { startUs: ports.clock.monotonicUs(), count: 0, sample: [] };
  }

  note(key: Buffer, use: 'reads' | 'writes', nowUs: number): void {
    this.advance(nowUs);
    const { sample } = this.current;
    const seen = this.current.count++;
    const place = seen < SAMPLE_SIZE ? seen : this.ports.random.below(seen + 1);
    // The text is a copy. The key itself would keep its whole network message in memory.
    if (place < SAMPLE_SIZE) sample[place] = { key: keyText(key), use };
  }

  /** Returns the hot keys of the last 5 to 10 seconds, ordered from most to least accessed. */
  hottest(): HotKey[] {
    const nowUs = this.ports.clock.monotonicUs();
    this.advance(nowUs);
    const windows = this.previous === undefined ? [this.current] : [this.previous, this.current];
    const seconds = Math.max(WINDOW_US, nowUs - (this.previous ?? this.current).startUs) / 1e6;
    const keys = new Map<string, { reads: number; writes: number; appearances: number }>();
    for (const { count, sample } of windows) {
      for (const { key, use } of sample) {
        const total = keys.get(key) ?? { reads: 0, writes: 0, appearances: 0 };
        total[use] += count / sample.length / seconds;
        total.appearances++;
        keys.set(key, total);
      }
    }
    const isComplete = windows.every(({ count }) => count <= SAMPLE_SIZE);
    return [...keys]
      .filter(([, { appearances }]) => isComplete || appearances >= APPEARANCES_MIN)
      .sort(([, a], [, b]) => b.reads + b.writes - a.reads - a.writes)
      .map(([key, { reads, writes }]) => ({ key: keyBytes(key), readsPerSecond: reads, writesPerSecond: writes }));
  }

  private advance(nowUs: number): void {
    const ageUs = nowUs - this.current.startUs;
    if (ageUs < WINDOW_US) return;
    this.previous = ageUs < 2 * WINDOW_US ? this.current : undefined;
    this.current = { startUs: nowUs, count: 0, sample: [] };
  }
}
