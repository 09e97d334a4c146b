import type { Footprint } from '@synod/messages';
import type { Clock } from '@synod/runtime';
import { nameOf } from './joint-footprint';

interface Popularity {
  /** Name that the keys of one shared commit have in common. It is no key's name. */
  readonly lane: string;
  readonly untilUs: number;
}

const KEYS_MAX = 1_024;
const LANE_KEYS_MAX = 32;

/**
 * Keys that several members of a recent shared commit have wanted. Callers often start their next transactions when a shared commit ends.
 * Those would all try to commit at once, and defeat each other. They queue instead, and keys that were popular together have one queue.
 * Popularity affects speed only.
 */
export class PopularKeys {
  private readonly keys = new Map<string, Popularity>();

  constructor(private readonly clock: Clock) {}

  /** @param wanted names of the keys of each member */
  note(wanted: readonly (readonly string[])[], forUs: number): void {
    const seen = new Set<string>();
    const popular = new Set<string>();
    for (const name of wanted.flat()) (seen.has(name) ? popular : seen).add(name);
    const [first] = popular;
    if (first === undefined) return;
    const [lane = `\u0101${first}`] = this.lanesOf([...seen]);
    const popularity = { lane, untilUs: this.clock.monotonicUs() + forUs };
    for (const name of popular) {
      this.keys.delete(name);
      this.keys.set(name, popularity);
    }
  }

  lanesOf(names: readonly string[]): string[] {
    this.forgetOld();
    return [...new Set(names.flatMap((name) => this.keys.get(name)?.lane ?? []))];
  }

  /** Returns the names of the keys of some lanes; none if they are more than one turn should claim. */
  keysOf(lanes: readonly string[]): string[] {
    if (lanes.length === 0) return [];
    const names = [...this.keys].flatMap(([name, { lane }]) => (lanes.includes(lane) ? name : []));
    return names.length > LANE_KEYS_MAX ? [] : names;
  }

  /** Returns a popular key that a transaction has read and writes. */
  among({ reads, writes }: Footprint): Buffer | undefined {
    if (this.keys.size === 0) return undefined;
    this.forgetOld();
    const read = new Set(reads.map(({ key }) => nameOf(key)).filter((name) => this.keys.has(name)));
    return writes.find(({ key }) => read.has(nameOf(key)))?.key;
  }

  private forgetOld(): void {
    for (const [name, { untilUs }] of this.keys) {
      if (this.keys.size <= KEYS_MAX && untilUs > this.clock.monotonicUs()) return;
      this.keys.delete(name);
    }
  }
}
