import {
  decodeDefinition,
  DEFINITION,
  type Index,
  indexPlace,
  Layout,
  packed,
  type Place,
  recordOf,
  RECORDS,
} from '@synod/records';
import type { Probes } from '@synod/runtime';
import type { KeyChange } from '@synod/sdk';
import { Broken } from '../broken';
import { CAPPED, CAPPED_MAX, type Item, ITEMS } from './items';

/** Fields that the entries of `byTag` carry. */
const COPIED = ['id', 'group', 'tags', 'log'];

/** Returns the bytes that such an entry holds after the place of its record. */
function copyOf(item: Item): string {
  const fields = Object.entries(item).filter(([field]) => COPIED.includes(field));
  const value = `\0${JSON.stringify(Object.fromEntries(fields))}`;
  return `s${String.fromCharCode(value.length >> 8, value.length & 0xff)}${value}`;
}

/** Replays the rows of the collection commit by commit, and checks the state at every timestamp. */
export class Replay {
  readonly layout = new Layout(ITEMS);
  /** Names of all writes that took effect. */
  readonly written = new Set<string>();
  private readonly rows = new Map<Place, Buffer>();
  private readonly items = new Map<Place, Item>();
  private readonly expiring = new Set<Place>();
  private readonly copies = new WeakMap<Item, string>();
  private readonly states: { readonly ts: bigint; readonly items: readonly Item[] }[] = [];

  constructor(private readonly probes: Probes) {}

  /** @param changes whole commits, in their order */
  apply(changes: readonly KeyChange[]): void {
    for (const [at, change] of changes.entries()) {
      this.write(change);
      if (changes[at + 1]?.version !== change.version) this.check(change.version);
    }
  }

  itemsAt(ts: bigint): readonly Item[] {
    return this.states.findLast((state) => state.ts <= ts)?.items ?? [];
  }

  /** Returns the state at `fromTs`, and each later one up to `toTs`. */
  statesBetween(fromTs: bigint, toTs?: bigint): (readonly Item[])[] {
    const later = this.states.filter(({ ts }) => ts > fromTs && ts <= (toTs ?? ts));
    return [this.itemsAt(fromTs), ...later.map(({ items }) => items)];
  }

  private write({ keyBytes, bytes }: KeyChange): void {
    const [key, value] = [Buffer.from(keyBytes), bytes && Buffer.from(bytes)];
    const place = this.layout.placeOf(key);
    if (value === undefined) {
      this.rows.delete(place);
      this.items.delete(place);
    } else if (!place.startsWith(RECORDS)) this.rows.set(place, value);
    else {
      const item = recordOf({ key, value }) as unknown as Item;
      const before = this.items.get(place)?.log ?? [];
      const text = `item ${item.id} went from [${before.join()}] to [${item.log.join()}]`;
      if (before.some((name, at) => item.log[at] !== name) || item.log.length > before.length + 1)
        throw new Broken('invariant', 'no-write-is-overwritten', text);
      if (new Set(item.log).size < item.log.length) throw new Broken('invariant', 'migrated-once', text);
      this.written.add(item.log.at(-1) as string);
      this.items.set(place, item);
      if (value[0] === 0) this.expiring.delete(place);
      else this.expiring.add(place);
    }
  }

  /** Returns the entries that an item must have. The options of `byTag` and `byMailbox` are written out, so that the product does not judge itself. */
  private entriesOf(
    { name, fields, unique, id, state }: Index,
    place: Place,
    item: Item,
  ): ReturnType<Layout['entriesOf']> {
    const plain = { name, fields, unique, id, state };
    if (name === 'byTag' && !this.expiring.has(place)) {
      const copy = this.copies.getOrInsertComputed(item, copyOf);
      const at = 2 + place.length;
      const entries = this.layout.entriesOf(plain, place, { ...item });
      return entries.map((entry) => ({ ...entry, value: entry.value.slice(0, at) + copy + entry.value.slice(at) }));
    }
    if (name !== 'byMailbox') return this.layout.entriesOf(plain, place, { ...item });
    return item.group === 0 ? [] : this.layout.entriesOf(plain, place, { email: item.email?.toLowerCase() });
  }

  private check(ts: bigint): void {
    const items = [...this.items.values()];
    this.states.push({ ts, items });
    if (items.filter(({ group }) => group === CAPPED).length > CAPPED_MAX)
      throw new Broken('invariant', 'no-phantoms', `the capped group is too large at ${ts}`);
    for (const index of decodeDefinition(ITEMS, this.rows.get(DEFINITION) as Buffer).indexes) {
      const prefix = indexPlace(index.id);
      const stray = new Map([...this.rows].filter(([place]) => place.startsWith(prefix) && place !== prefix));
      const broken = (problem: string): Broken =>
        new Broken('invariant', 'index-equals-records', `at ${ts}, ${index.name} (${index.state}) ${problem}`);
      for (const [place, item] of this.items) {
        for (const entry of this.entriesOf(index, place, item)) {
          const value = stray.get(entry.place);
          if (value !== undefined && packed(value) === entry.value) stray.delete(entry.place);
          else if (index.state === 'ready') throw broken(`lacks an entry of ${JSON.stringify(item)}`);
          else this.probes.sometimes('index-half-built');
        }
      }
      if (stray.size > 0) throw broken(`has the stray entries ${JSON.stringify([...stray.keys()])}`);
    }
  }
}
