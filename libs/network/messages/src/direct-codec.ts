import type { Codec, Numbered } from '@synod/runtime';
import { timeoutsOf } from './wire';
import { WireReader } from './wire-reader';
import { WireWriter } from './wire-writer';

/** Hand-written protobuf code for the frequent messages of a protocol. It builds no intermediate objects. */
export interface DirectCoding<T> {
  /** Reports whether `write` knows every field of the message. */
  covers(message: T): boolean;
  write(writer: WireWriter, batch: readonly T[]): void;
  /** Returns undefined if the batch has a rare message, an unknown field, or fields out of order. */
  read(reader: WireReader): T[] | undefined;
}

/** Field number of the repeated messages in a batch. */
const MESSAGES = 1;
/** Field number of the cluster's id in a batch of requests. */
const CLUSTER_ID = 2;
const TIMEOUTS_MS = 3;

const sharedWriter = new WireWriter();

/** Returns a codec that uses `direct` for batches of frequent messages, and the generated codec for all other batches. */
export function withDirectCoding<T>(generated: Codec<T>, direct: DirectCoding<T>): Codec<T> {
  const covers = (message: T): boolean => direct.covers(message);
  return {
    encode: (batch) =>
      batch.every(covers) ? sharedWriter.build(() => direct.write(sharedWriter, batch)) : generated.encode(batch),
    decode: (bytes) => {
      const reader = WireReader.of(bytes);
      const batch = direct.read(reader);
      return batch !== undefined && reader.isAtEnd ? batch : generated.decode(bytes);
    },
  };
}

export function writeMessages<T>(
  writer: WireWriter,
  batch: readonly T[],
  write: (writer: WireWriter, message: T) => void,
): void {
  for (const message of batch) {
    write(writer.delimited(MESSAGES).fork(), message);
    writer.ldelim();
  }
}

/** Reads the messages of a batch. Returns undefined if `read` does, or if `read` leaves a field unread. */
export function readMessages<T>(reader: WireReader, read: (reader: WireReader) => T | undefined): T[] | undefined {
  return readRepeated(reader, MESSAGES, read);
}

/** Reads a repeated field of messages. Returns undefined if `read` does, or if `read` leaves a field unread. */
export function readRepeated<T>(
  reader: WireReader,
  field: number,
  read: (reader: WireReader) => T | undefined,
): T[] | undefined {
  const messages: T[] = [];
  for (let next = reader.delimited(field); next !== undefined; next = reader.delimited(field)) {
    const message = read(next);
    if (message === undefined || !next.isAtEnd) return undefined;
    messages.push(message);
  }
  return messages;
}

/** Writes a batch of untraced requests, the id of their cluster, and their time limits. */
export function writeRequests<T>(
  writer: WireWriter,
  batch: readonly Numbered<T>[],
  writeBody: (writer: WireWriter, body: T) => void,
): void {
  for (const { id, body } of batch) {
    writeBody(
      writer
        .delimited(MESSAGES)
        .fork()
        .number(1, id >>> 0),
      body,
    );
    writer.ldelim();
  }
  const clusterId = batch[batch.length - 1]?.clusterId;
  if (clusterId !== undefined) writer.delimited(CLUSTER_ID).string(clusterId);
  const timeoutsMs = timeoutsOf(batch);
  if (timeoutsMs.length > 0) writer.packed(TIMEOUTS_MS, timeoutsMs);
}

/** Reads what `writeRequests` writes. `readBody` receives each body with its field number. */
export function readRequests<T>(
  reader: WireReader,
  readBody: (from: WireReader, field: number) => T | undefined,
): Numbered<T>[] | undefined {
  const batch: { -readonly [Field in keyof Numbered<T>]: Numbered<T>[Field] }[] = [];
  for (let next = reader.delimited(MESSAGES); next !== undefined; next = reader.delimited(MESSAGES)) {
    const id = next.number(1) >>> 0;
    const field = next.nextField;
    const from = next.delimited(field);
    const body = from && readBody(from, field);
    if (body === undefined || from?.isAtEnd !== true || !next.isAtEnd) return undefined;
    batch.push({ id, body, clusterId: undefined, traceparent: undefined, timeoutMs: undefined });
  }
  const clusterId = reader.name(CLUSTER_ID);
  const timeoutsMs = reader.packed(TIMEOUTS_MS);
  let index = 0;
  for (const request of batch) {
    request.clusterId = clusterId;
    request.timeoutMs = timeoutsMs[index++] || undefined;
  }
  return batch;
}
