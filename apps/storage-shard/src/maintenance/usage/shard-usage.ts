// Estimates what takes the room in one shard, without a scan. The walk counts a page of rows. If all belong to one part, such as an
// index or a queue, it samples the rest of that part and jumps behind it. A small part is thus exact, and a large one costs no more than
// its sample. Once the walk has used its budget, it samples whole namespaces, and at last all that is left.
import type { UsageLabels, UsageLine } from '@synod/accounts';
import { Namespace, NAMESPACE_MARKS, namespaceNameOf, rangesOfNamespace, subjectOf } from '@synod/messages';
import {
  type Definition,
  decodeDefinition,
  ENTRIES,
  type Index,
  indexPlace,
  isHiddenIndex,
  readyChildSource,
  recordsOrIndexOf,
} from '@synod/records';
import { prefixEnd, successor, SynodError, withMaintenanceSnapshot } from '@synod/runtime';
import { type CountedKey, SizeEstimate } from '@synod/table-engine';
import type { ShardHost } from '../../leader/shard-host';

export interface ShardUsage {
  readonly lines: readonly UsageLine[];
  /** Definitions of the collections that have lines, by their stored names. */
  readonly definitions: ReadonlyMap<string, Definition | undefined>;
}

export type Pause = () => Promise<void> | undefined;

/** Numbers of reads after which the parts of a namespace, the parts of any namespace, and the namespaces are no longer told apart. */
const READS_MAX = { ofNamespace: 30_000, forParts: 60_000, forNamespaces: 100_000 } as const;
/** Factor for the picks of a sample that spans many parts. */
const MIXED_FINENESS = 8;
/** Number of picks, or share of the bytes, from which a part of such a sample gets a line of its own. Smaller parts would be too inexact. */
const NAMING = { picks: 25, share: 0.05 } as const;
const NAMESPACE_STARTS = [NAMESPACE_MARKS.collections, NAMESPACE_MARKS.keys].map(({ first }) => Buffer.from(first));

/** Runs estimates on a snapshot of a replica. Returns undefined for the child of an unfinished split, whose rows are its parent's. */
export async function withEstimate<T>(
  { stateMachine }: Pick<ShardHost, 'stateMachine'>,
  pause: Pause,
  work: (estimate: SizeEstimate) => Promise<T>,
): Promise<T | undefined> {
  if (stateMachine.ownership.row?.kind === 'receiver') return undefined;
  const { store, keys } = stateMachine.rows;
  return withMaintenanceSnapshot(store, keys.whole, (snapshot) =>
    work(new SizeEstimate(keys.versions, store, snapshot, pause)),
  );
}

/** @param prefixes beginnings of the keys to measure, none within another */
export async function usageOf(
  host: Pick<ShardHost, 'stateMachine'>,
  prefixes: readonly Buffer[],
  pause: Pause,
): Promise<ShardUsage> {
  const tally = new Tally((key) => host.stateMachine.rows.newest(key)?.value);
  await withEstimate(host, pause, async (estimate) => {
    for (const prefix of prefixes) await walk(estimate, prefix, tally);
  });
  return { lines: [...tally.lines.values()], definitions: tally.definitions };
}

async function walk(estimate: SizeEstimate, prefix: Buffer, tally: Tally): Promise<void> {
  const limit = prefixEnd(prefix);
  const within = (end: Buffer | undefined): Buffer | undefined =>
    end === undefined || (limit !== undefined && limit.compare(end) < 0) ? limit : end;
  let [namespace, readsBefore] = ['', estimate.reads];
  for (let start: Buffer | undefined = prefix; start !== undefined && limit?.equals(start) !== true;) {
    const { keys, edges } = await estimate.head({ start, end: limit });
    for (const key of keys) tally.add(key);
    if (edges === undefined) return;
    const { first, last } = edges;
    const { reads } = estimate;
    start = successor(last);
    if (namespaceNameOf(last) !== namespace) [namespace, readsBefore] = [namespaceNameOf(last), reads];
    const part = partPrefixOf(last);
    if (reads > READS_MAX.forParts || reads - readsBefore > READS_MAX.ofNamespace) {
      const isLast = reads > READS_MAX.forNamespaces;
      const end = within(isLast ? undefined : namespaceEndOf(last));
      tally.addMixed(await estimate.sample({ start, end }, isLast || reads <= READS_MAX.forParts ? MIXED_FINENESS : 1));
      [start, readsBefore] = [end, estimate.reads];
    } else if (part !== undefined && part.equals(first.subarray(0, part.length))) {
      const end = within(prefixEnd(part));
      for (const key of await estimate.sample({ start, end })) tally.add(key);
      start = end;
    }
  }
}

/** Returns the beginning that only the keys of one line have; undefined if there is none. */
function partPrefixOf(key: Buffer): Buffer | undefined {
  const { kind, prefixLength } = subjectOf(key);
  if (prefixLength === 0) return undefined;
  if (kind !== 'collection') return key.subarray(0, prefixLength);
  const isEntry = key[prefixLength] === ENTRIES.charCodeAt(0);
  const length = prefixLength + (isEntry ? indexPlace(0).length : 1);
  return key.length < length ? undefined : key.subarray(0, length);
}

/** Returns the end of the stretch of keys, around a key, that all lie in its namespace. */
function namespaceEndOf(key: Buffer): Buffer | undefined {
  const name = namespaceNameOf(key);
  if (name === '') return NAMESPACE_STARTS.find((start) => key.compare(start) < 0);
  return rangesOfNamespace(name).find(({ end }) => key.compare(end) < 0)?.end;
}

/** Adds keys up by their labels. */
class Tally {
  readonly lines = new Map<string, UsageLine>();
  readonly definitions = new Map<string, Definition | undefined>();

  constructor(private readonly valueOf: (key: Buffer) => Buffer | undefined) {}

  add(counted: CountedKey): void {
    this.addTo(this.placeOf(counted.key), counted);
  }

  /** Adds a sample of many parts. A small part goes to "others", and so does a namespace. */
  addMixed(sample: readonly CountedKey[]): void {
    const picks = sample.map((counted) => ({ counted, place: this.placeOf(counted.key) }));
    const sums = new Map<string | null, { readonly picks: number; readonly bytes: number }>();
    for (const { counted, place } of picks) {
      for (const key of [keyOf(place), place.namespace, null]) {
        const { picks: count = 0, bytes = 0 } = sums.get(key) ?? {};
        sums.set(key, { picks: count + 1, bytes: bytes + counted.bytes });
      }
    }
    const isNamed = (key: string | null): boolean => {
      const { picks: count = 0, bytes = 0 } = sums.get(key) ?? {};
      return count >= NAMING.picks || bytes >= NAMING.share * (sums.get(null)?.bytes ?? 0);
    };
    const hasOneNamespace = picks.every(({ place }) => place.namespace === picks[0]?.place.namespace);
    for (const { counted, place } of picks) {
      const index = place.index === '' ? '' : null;
      if (isNamed(keyOf(place)) || this.lines.has(keyOf(place))) this.addTo(place, counted);
      else if (hasOneNamespace || isNamed(place.namespace)) this.addTo({ ...place, name: null, index }, counted);
      else this.addTo({ namespace: null, kind: null, name: null, index }, counted);
    }
  }

  private addTo({ isRow = true, ...place }: Place, { rows, bytes }: CountedKey): void {
    const before = this.lines.get(keyOf(place));
    const sums = { rows: (before?.rows ?? 0) + (isRow ? rows : 0), bytes: (before?.bytes ?? 0) + bytes };
    this.lines.set(keyOf(place), { ...place, ...sums });
  }

  private placeOf(key: Buffer): Place {
    const { namespace, kind, name, prefixLength } = subjectOf(key);
    if (kind !== 'collection') return { namespace, kind, name, index: '' };
    const id = recordsOrIndexOf(key, prefixLength);
    const { indexes = [] } =
      this.definitionOf(Namespace.of(namespace || undefined).qualify(name), key.subarray(0, prefixLength)) ?? {};
    // The entries of a dropped index are deleted after its name.
    const index = typeof id === 'number' ? (indexes.find((each) => each.id === id)?.name ?? null) : '';
    return { namespace, kind, name, index, isRow: id !== undefined };
  }

  private definitionOf(collection: string, key: Buffer): Definition | undefined {
    if (!this.definitions.has(collection))
      this.definitions.set(collection, definitionIn(collection, this.valueOf(key)));
    return this.definitions.get(collection);
  }
}

/** Labels of a key. A definition and a row of progress add to the size of their collection, but are no rows of it. */
type Place = UsageLabels & { readonly isRow?: boolean };

function keyOf({ namespace, kind, name, index }: UsageLabels): string {
  return JSON.stringify([namespace, kind, name, index]);
}

/** Returns the ready indexes that only queries need. A unique index and that of a reference do their work without any query. */
export function indexesForQueries(definition: Definition): Index[] {
  const sources = definition.references?.map((reference) => readyChildSource(definition, reference)) ?? [];
  return definition.indexes.filter(
    (index) => !index.unique && index.state === 'ready' && !isHiddenIndex(index) && !sources.includes(index),
  );
}

/** Returns undefined for a row that this release cannot read. Any writer of a collection can store one, and must not hide the other data. */
function definitionIn(collection: string, value: Buffer | undefined): Definition | undefined {
  try {
    const definition = value && decodeDefinition(collection, value);
    // A malformed reference throws here.
    if (definition !== undefined) indexesForQueries(definition);
    const isSound = definition?.indexes.every(({ id, name }) => Number.isInteger(id) && typeof name === 'string');
    return isSound === true ? definition : undefined;
  } catch (error) {
    if (error instanceof SynodError || error instanceof SyntaxError || error instanceof TypeError) return undefined;
    throw error;
  }
}
