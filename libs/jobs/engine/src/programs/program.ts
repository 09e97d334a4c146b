import type { RecordChunk, Separators } from '@synod/mapreduce';
import type { Folding } from '../old-shuffle/pair-buffer';
import type { EmitPair, GroupFunction } from '../old-shuffle/pairs';

/** Receives the pairs that a map function emits. Copies their bytes immediately. */
export interface PairSink {
  add(keyBytes: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array): void;
  /** Adds `count` to a key's running total. Requires a program with `folding: 'count'`. */
  addCount(keyBytes: Uint8Array, keyStart: number, keyEnd: number, count: number): void;
}

/** MapReduce program in the form that the engine runs. Keys and values are bytes. */
export interface Program {
  /** Bytes that separate records. A document can be split only at these bytes. */
  readonly separators: Separators;
  readonly folding: Folding;
  /**
   * Runs the map function on a chunk of complete records from one document.
   * @returns the number of emitted pairs
   */
  map(document: Buffer, chunk: RecordChunk, sink: PairSink): number;
  readonly combine: GroupFunction | undefined;
  readonly reduce: (key: Buffer, values: Parameters<GroupFunction>[1], emit: EmitPair) => void;
  /** Whether `reduce` emits only its input key. If so, the output is already sorted. */
  readonly keepsKeys: boolean;
}
