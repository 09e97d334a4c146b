import { SLOT_COUNT } from '@synod/consistent-hashing';
import {
  isDefinitionKey,
  isOrderedKey,
  isWithinOneTag,
  placeOfKey,
  placeOfSlot,
  type StorageRequest,
  writesOf,
} from '@synod/messages';
import type { Clock } from '@synod/runtime';
import type { Key } from '@synod/two-phase-commit';

/** Lowest and highest place of the keys of one operation. */
export interface Extent {
  readonly first: Key;
  readonly last: Key;
}

/** Number of periods for which a load must last before it counts as steady. */
const STEADY_PERIODS = 6;
/** Number of operations that are sampled in a period, at a steady load. */
const SAMPLES_PER_PERIOD = 32;

/** Measures the operations that reach a replica, and samples their keys. It needs no timer: each reading ends a period that is over. */
export class ShardLoad {
  /** Operations, spread evenly over the periods that `steadyRate` covers. */
  readonly samples: Extent[] = [];
  /** Operations a second in the latest periods, oldest first. */
  private rates: number[] = [];
  private count = 0;
  private refused = 0;
  private sinceUs: number;
  /** Number of operations from one sample to the next, and until the next. */
  private stride = 1_001;
  private untilSample = this.stride;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicUs'>,
    private readonly periodUs: number,
  ) {
    this.sinceUs = clock.monotonicUs();
  }

  /** Operations a second in the latest period. */
  get rate(): number {
    this.endPeriod();
    return this.rates.at(-1) ?? 0;
  }

  /** Rate that the load has kept up for a minute, by default. */
  get steadyRate(): number {
    this.endPeriod();
    return this.rates.length < STEADY_PERIODS ? 0 : Math.min(...this.rates);
  }

  record(request: StorageRequest): void {
    const count = operationsIn(request);
    this.count += count;
    for (; this.untilSample < count; this.untilSample += this.stride) this.sample(placesOf(request, this.untilSample));
    this.untilSample -= count;
  }

  /** Counts a read of several keys. `keys` is called only if the read is sampled. */
  recordRead(keys: () => readonly Buffer[]): void {
    this.record({ kind: 'read', shard: 0, readTs: 0n, keys: this.untilSample < 1 ? keys() : [] });
  }

  /** Counts a request without sampling its keys, which nobody has checked. */
  recordRefused(request: StorageRequest): void {
    this.refused += operationsIn(request);
  }

  private sample(places: readonly string[]): void {
    const sorted = places.toSorted();
    const [first, last] = [sorted[0], sorted.at(-1)];
    if (first === undefined || last === undefined) return;
    if (this.samples.push({ first, last }) > STEADY_PERIODS * SAMPLES_PER_PERIOD) this.samples.shift();
  }

  private endPeriod(): void {
    const nowUs = this.clock.monotonicUs();
    if (nowUs - this.sinceUs < this.periodUs) return;
    this.rates = [...this.rates, (1e6 * (this.count + this.refused)) / (nowUs - this.sinceUs)].slice(-STEADY_PERIODS);
    // An odd stride does not fall into step with operations that alternate.
    if (this.count >= SAMPLES_PER_PERIOD) this.stride = (this.count / SAMPLES_PER_PERIOD) | 1;
    this.untilSample = Math.min(this.untilSample, this.stride);
    [this.count, this.refused, this.sinceUs] = [0, 0, nowUs];
  }
}

function operationsIn(request: StorageRequest): number {
  if (request.kind === 'get' || request.kind === 'get-recent') return request.keys.length;
  if (request.kind === 'increment') return request.increments.length;
  return request.kind === 'mutate' ? request.mutations.length : 1;
}

/** Returns the places that one operation of a request needs. */
function placesOf(request: StorageRequest, index: number): string[] {
  // A list of hashed keys reads both sides of every cut.
  if (request.kind === 'list' && !isOrderedKey(request.start) && !isWithinOneTag(request))
    return [placeOfSlot(0), placeOfSlot(SLOT_COUNT - 1)];
  // Each part of a collection gets a copy of its definition.
  return keysOf(request, index)
    .filter((key) => !isDefinitionKey(key))
    .map(placeOfKey);
}

/** Returns the keys of one operation of a request. */
function keysOf(request: StorageRequest, index: number): readonly Buffer[] {
  if (request.kind === 'get' || request.kind === 'get-recent') return request.keys.slice(index, index + 1);
  if (request.kind === 'mutate') return writesOf(request.mutations.slice(index, index + 1)).map(({ key }) => key);
  if (request.kind === 'increment') return request.increments.slice(index, index + 1).map(({ key }) => key);
  if (request.kind === 'read') return request.keys;
  if (request.kind === 'list') return [request.start];
  return 'writes' in request ? [...request.reads, ...request.writes].map(({ key }) => key) : [];
}
