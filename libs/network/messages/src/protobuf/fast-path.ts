import type { Codec } from '@synod/runtime';
import { WireReader } from './wire-reader';
import { WireWriter } from './wire-writer';

/** Module of `gen/fast/`: code for the frequent messages of a protocol, which builds no intermediate objects. */
export interface FastPath<Frequent> {
  /** Reports whether a message is a `Frequent`. */
  readonly covers: (message: unknown) => boolean;
  readonly write: (writer: WireWriter, batch: readonly Frequent[]) => void;
  /** Returns undefined if the batch has a rare message, an unknown field, or fields out of order. */
  readonly read: (reader: WireReader) => Frequent[] | undefined;
}

const sharedWriter = new WireWriter();

/** Returns a codec that takes the fast path for batches of frequent messages, and `general` for all other batches. */
export function withFastPath<T, Frequent extends T>(
  general: Codec<T>,
  { covers, write, read }: FastPath<Frequent>,
): Codec<T> {
  return {
    encode: (batch) =>
      batch.every(covers)
        ? sharedWriter.build(() => write(sharedWriter, batch as readonly Frequent[]))
        : general.encode(batch),
    decode: (bytes) => read(WireReader.of(bytes)) ?? general.decode(bytes),
  };
}
