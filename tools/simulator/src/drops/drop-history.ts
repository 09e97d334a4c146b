import { type Anomaly, type Verdict, verdictOf } from '@synod/simulation';

/** Time of a call. A call that may still take effect has the end Infinity. */
export interface Interval {
  readonly startUs: number;
  endUs: number;
}

interface Put extends Interval {
  readonly key: string;
  /** Value that no other put has. */
  readonly value: string;
  /** Whether the key may expire. */
  readonly expires: boolean;
}

interface Read extends Interval {
  readonly rows: ReadonlyMap<string, string>;
}

/** Puts, complete reads and drops of one collection or namespace, as its clients saw them. Nothing but a drop or an expiry deletes a key. */
export class DropHistory {
  readonly puts: Put[] = [];
  readonly reads: Read[] = [];
  /** Each drop lasts until one of its repeats has succeeded. */
  readonly drops: Interval[] = [];

  constructor(private readonly name: string) {}

  check(): { readonly name: string; readonly verdict: Verdict }[] {
    const checks = {
      'dropped-rows-stay-gone': (read: Read) => this.revived(read),
      'drops-spare-later-writes': (read: Read) => this.lost(read),
    };
    return Object.entries(checks).map(([name, faultsOf]) => {
      const anomalyOf = (detail: string): Anomaly => ({ name, detail: `${this.name}: ${detail}`, operations: [] });
      return { name, verdict: verdictOf(this.reads.flatMap(faultsOf).map(anomalyOf)) };
    });
  }

  /** Describes the values that a read shows although a whole drop lies between their put and the read. */
  private revived(read: Read): string[] {
    return this.puts
      .filter((put) => read.rows.get(put.key) === put.value)
      .filter((put) => this.drops.some((drop) => put.endUs < drop.startUs && drop.endUs < read.startUs))
      .map(({ key, value }) => `the read at ${read.startUs} shows ${key}=${value.slice(0, 20)}, which was dropped`);
  }

  /** Describes the keys that a read lacks although no drop ran between the start of their put and the end of the read. */
  private lost(read: Read): string[] {
    return this.puts
      .filter((put) => !put.expires && put.endUs < read.startUs && !read.rows.has(put.key))
      .filter((put) => this.drops.every((drop) => drop.endUs < put.startUs || read.endUs < drop.startUs))
      .map(({ key, endUs }) => `the read at ${read.startUs} lacks ${key}, which was written at ${endUs}`);
  }
}
