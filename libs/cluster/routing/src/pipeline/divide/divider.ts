import { type Epochs, isDefinitionKey, type TouchedKeys } from '@synod/messages';
import { type Call, pause, SynodError, UNLIMITED, waitFor, type WaitPorts } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Routing } from '../../routing/routing';
import type { ShardMap } from '../../routing/shard-map';
import { callOf, type Limits } from '../admit/limits';
import { type DirectedRange, type FirstRows, type Listing, OrderedSearch } from './ordered-search';

/** Fields by which a request for a range names its shards. */
export interface Addressees extends Epochs {
  readonly shard: ShardId;
  readonly otherShards: readonly ShardId[];
}

/** Part of a request's keys. It stands for the same keys after any split. */
export interface Part {
  readonly map: ShardMap;
  /** Owners of the part in `map`. */
  readonly shards: readonly ShardId[];
  /** Returns the owners of the whole request's keys in a map. */
  readonly ownersIn: (map: ShardMap) => readonly ShardId[];
}

export interface Covered<Answer> {
  readonly part: Part;
  readonly answer: Answer;
}

/** Time after which a client that waits for the end of a split reads the map from the cluster. */
const MAP_READ_US = 500_000;

/**
 * Divides requests among the shards of their keys. A shard that has split answers `wrong-shard`, and has then done nothing. The divider
 * waits for a newer map, and divides the refused part again. Its methods throw `unavailable` if a split does not end in time.
 */
export class Divider {
  /** Wait for a newer map, which all refused requests share. */
  private waiting: Promise<void> | undefined;
  private mapRead: Promise<unknown> | undefined;
  /** Ordered shards that are probably empty. */
  private readonly emptied = new Set<ShardId>();

  constructor(
    private readonly ports: WaitPorts,
    private readonly routing: Routing,
  ) {}

  /** Asks each shard for its keys, and returns the results in the order of `keys`. */
  async byKeys<T>(
    keys: readonly Buffer[],
    options: Limits,
    ask: (shard: ShardId, keys: readonly Buffer[]) => Promise<{ readonly values: readonly T[] }>,
  ): Promise<{ readonly values: T[] }> {
    const { map } = this.routing;
    const values = new Array<T>(keys.length);
    const askFor = async ([shard, indexes]: [ShardId, number[]]): Promise<void> => {
      const own = indexes.map((index) => keys[index] as Buffer);
      const answer = await ask(shard, own).catch(this.afterSplit(map, options, () => this.byKeys(own, options, ask)));
      indexes.forEach((index, at) => (values[index] = answer.values[at] as T));
    };
    await Promise.all(grouped(keys.keys(), (index) => holderOf(map, keys[index] as Buffer, keys)).map(askFor));
    return { values };
  }

  /**
   * Returns the part with all keys that a request reads, according to its declaration.
   * @param roots roots to which its ranges are confined
   */
  whole<R>({ reads, scans }: TouchedKeys<R>, request: R, roots: readonly ShardId[]): Part {
    const ownersIn = (map: ShardMap): readonly ShardId[] => [
      ...(reads?.(request) ?? []).map((key) => map.shardOf(key)),
      ...(scans?.(request) ?? []).flatMap((range) => map.shardsOf(range, roots)),
    ];
    return { map: this.routing.map, shards: ownersIn(this.routing.map), ownersIn };
  }

  /**
   * Sends one request to each node that leads a shard of some parts of the same whole. Invariant `answers-cover-the-range`: each key of
   * `parts` lies in the part of exactly one answer.
   */
  async byNodes<Answer extends { readonly skippedShards: readonly ShardId[] }>(
    parts: readonly Part[],
    options: Limits,
    ask: (to: Addressees) => Promise<Answer>,
  ): Promise<Covered<Answer>[]> {
    const { routing } = this;
    const { map } = routing;
    const partOf = (shards: readonly ShardId[]): Part => ({ map, shards, ownersIn: (parts[0] as Part).ownersIn });
    const askNode = (shards: readonly ShardId[]): Promise<Covered<Answer>[]> =>
      ask(addressees(map, shards)).then(
        async (answer) => {
          const { skippedShards } = answer;
          // These shards have another leader. A request of their own finds it, and the router remembers it.
          const strays = await Promise.all(skippedShards.map((stray) => askNode([stray])));
          return [{ part: partOf(shards.filter((shard) => !skippedShards.includes(shard))), answer }].concat(...strays);
        },
        this.afterSplit(map, options, () => this.byNodes([partOf(shards)], options, ask)),
      );
    const owners = parts.flatMap((part) => heirsOf(part, map));
    return (await Promise.all(this.byLeader(owners).map(askNode))).flat();
  }

  /** Returns the first rows of an ordered range, or the last in reverse. */
  inOrder<Answer extends Listing>(
    range: DirectedRange,
    options: Limits,
    ask: (to: Addressees) => Promise<Answer>,
  ): Promise<FirstRows<Answer>> {
    const { map } = this.routing;
    const afterSplit = this.afterSplit(map, options, () => this.inOrder(range, options, ask));
    if (!map.hasSplits)
      return ask(addressees(map, [map.hashedCount])).then((answer) => ({ answer, beyond: undefined }), afterSplit);
    const search = new OrderedSearch(map, range, this.emptied, {
      group: (shards) => this.byLeader(shards),
      ask: (shards) => ask(addressees(map, shards)),
    });
    return search.run().catch(afterSplit);
  }

  /** Asks a root for all its keys. Returns undefined if they lie on several shards. */
  async undivided<Answer>(root: ShardId, ask: () => Promise<Answer>): Promise<Answer | undefined> {
    if (this.routing.cluster !== undefined && this.routing.map.heirsOf(root).length > 1) return undefined;
    return ask().catch((error: unknown) => {
      if (isWrongShard(error)) return undefined;
      throw error;
    });
  }

  /**
   * Finds the operations for whose keys a shard has refused a batch. The others need not wait for the split.
   * @param stays reports whether the present map still gives an operation to the shard
   * @returns the operations that need a new shard, and a promise of the moment to look for it; undefined if no split is the cause
   */
  misplaced<Op extends { readonly key: Buffer }>(
    error: unknown,
    { shard, call }: { readonly shard: ShardId; readonly call: Call },
    operations: readonly Op[],
    stays: (operation: Op) => boolean,
  ): { readonly operations: ReadonlySet<Op>; readonly ready: Promise<void> } | undefined {
    if (!isWrongShard(error)) return undefined;
    const { map } = this.routing;
    const moved = operations.filter((operation) => !stays(operation));
    if (moved.length > 0) return { operations: new Set(moved), ready: Promise.resolve() };
    const leaving = operations.filter(({ key }) => map.isLeaving(shard, key));
    return { operations: new Set(leaving.length > 0 ? leaving : operations), ready: this.awaitNewer(map, call) };
  }

  private byLeader(shards: readonly ShardId[]): ShardId[][] {
    return grouped(shards, (shard) => this.routing.firstNodeOf(shard) || shard).map(([, group]) => group);
  }

  /** Returns the handler for the failure of a request that was divided by `map`. */
  private afterSplit<T>(map: ShardMap, options: Limits, again: () => Promise<T>): (error: unknown) => Promise<T> {
    return async (error) => {
      if (!isWrongShard(error)) throw error;
      await this.awaitNewer(map, callOf(options, this.ports.clock));
      return again();
    };
  }

  private async awaitNewer(stale: ShardMap, call: Call): Promise<void> {
    while (this.routing.map === stale)
      await waitFor(this.ports, call, (this.waiting ??= this.waitOnce()), 'the end of a split; see "synod shards"');
  }

  private async waitOnce(): Promise<void> {
    const signal = this.routing.mapReplaced;
    await pause(this.ports, { ...UNLIMITED, signal }, MAP_READ_US);
    this.waiting = undefined;
    // The new map normally arrives through a watch, but the member that serves the watch may be cut off.
    if (!signal.aborted && this.ports.closed?.aborted !== true)
      this.mapRead ??= Promise.allSettled([this.routing.readMap()]).then(() => (this.mapRead = undefined));
  }
}

function isWrongShard(error: unknown): boolean {
  return error instanceof SynodError && error.kind === 'wrong-shard';
}

function addressees(map: ShardMap, shards: readonly ShardId[]): Addressees {
  return { shard: shards[0] as ShardId, otherShards: shards.slice(1), epochs: map.epochsOf(shards) };
}

/** Returns the owners of a part in a map that may be newer. */
function heirsOf(part: Part, map: ShardMap): readonly ShardId[] {
  if (part.map === map) return part.shards;
  return part.ownersIn(map).filter((heir) => part.shards.includes(map.ancestorIn(part.map, heir)));
}

/** Returns the shard from which to read a key. Every shard of a collection has its definition, so one that is asked anyway will do. */
function holderOf(map: ShardMap, key: Buffer, keys: readonly Buffer[]): ShardId {
  if (!map.hasSplits || !isDefinitionKey(key)) return map.shardOf(key);
  return map.shardOf(
    keys.find((other) => other.length > key.length && key.equals(other.subarray(0, key.length))) ?? key,
  );
}

function grouped<Name, T>(items: Iterable<T>, nameOf: (item: T) => Name): [Name, T[]][] {
  const groups = new Map<Name, T[]>();
  for (const item of items) {
    const name = nameOf(item);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [item]);
    else group.push(item);
  }
  return [...groups];
}
