import type { ErrorResponse, Numbered } from '@synod/runtime';
import { type DirectCoding, readMessages, readRepeated, writeMessages } from './direct-codec';
import type { Mutation, MutationResult } from './mutation';
import type { NewestValue, StorageRequest, StorageResponse } from './storage';
import type { WireReader } from './wire-reader';
import type { WireWriter } from './wire-writer';

// Gets, plain puts and their answers. The field numbers come from protos/synod/storage/v1/storage.proto.

type Request = Numbered<StorageRequest>;
type Response = Numbered<StorageResponse | ErrorResponse>;

/** Field numbers in `Request.body` and `Response.body`. */
const GET = 9;
const MUTATE = 10;
const WRITTEN: MutationResult = { outcome: 'written', number: 0 };

export const FREQUENT_REQUESTS: DirectCoding<Request> = {
  covers: ({ body, traceparent }) =>
    traceparent === undefined && (body.kind === 'get' || (body.kind === 'mutate' && body.mutations.every(isPlainPut))),
  write(writer, batch) {
    writeMessages(writer, batch, writeRequest);
    const clusterId = batch[batch.length - 1]?.clusterId;
    if (clusterId !== undefined) writer.delimited(2).string(clusterId);
  },
  read(reader) {
    const batch = readMessages(reader, readRequest);
    if (batch === undefined) return undefined;
    const clusterId = reader.name(2);
    for (const request of batch) request.clusterId = clusterId;
    return batch;
  },
};

export const FREQUENT_RESPONSES: DirectCoding<Response> = {
  covers: ({ body }) => body.kind === 'got' || (body.kind === 'mutated' && body.results.every(isPlainResult)),
  write: (writer, batch) => writeMessages(writer, batch, writeResponse),
  read: (reader) => readMessages(reader, readResponse),
};

function isPlainPut(mutation: Mutation): boolean {
  return mutation.kind === 'put' && mutation.value !== undefined && mutation.ttlMs === undefined;
}

function isPlainResult({ outcome, number }: MutationResult): boolean {
  return outcome === 'written' && number === 0;
}

function writeRequest(writer: WireWriter, { id, body }: Request): void {
  writer.number(1, id >>> 0);
  if (body.kind === 'get') {
    writer.delimited(GET).fork().number(1, body.shard);
    for (const key of body.keys) writer.delimited(2).bytes(key);
    writer.number(3, Number(body.wait)).ldelim();
  } else if (body.kind === 'mutate') {
    writer.delimited(MUTATE).fork().number(1, body.shard).bigint(2, body.session).number(3, body.sequence);
    for (const { key, value } of body.mutations as readonly { key: Buffer; value: Buffer }[])
      writer.delimited(4).fork().delimited(1).bytes(key).delimited(2).bytes(value).ldelim();
    writer.number(5, Number(body.wait)).ldelim();
  }
}

function readRequest(reader: WireReader): { -readonly [K in keyof Request]: Request[K] } | undefined {
  const id = reader.number(1) >>> 0;
  const field = reader.nextField;
  const from = field === GET || field === MUTATE ? reader.delimited(field) : undefined;
  const body = from && (field === GET ? readGet(from) : readMutate(from));
  return body !== undefined && from?.isAtEnd ? { id, body, clusterId: undefined, traceparent: undefined } : undefined;
}

function readGet(from: WireReader): StorageRequest {
  const shard = from.number(1) >>> 0;
  const keys: Buffer[] = [];
  for (let key = from.view(2); key !== undefined; key = from.view(2)) keys.push(key);
  return { kind: 'get', shard, keys, wait: from.number(3) !== 0 };
}

function readMutate(from: WireReader): StorageRequest | undefined {
  const shard = from.number(1) >>> 0;
  const session = from.bigint(2);
  const sequence = from.number(3) >>> 0;
  const mutations = readRepeated(from, 4, readPut);
  return mutations && { kind: 'mutate', shard, session, sequence, mutations, wait: from.number(5) !== 0 };
}

function readPut(from: WireReader): Mutation | undefined {
  const key = from.view(1);
  const value = from.view(2);
  return key && value && { kind: 'put', key, value };
}

function writeResponse(writer: WireWriter, { id, body }: Response): void {
  writer.number(1, id >>> 0);
  if (body.kind === 'got') {
    writer.delimited(GET).fork();
    writeMessages(writer, body.values, writeValue);
    writer.ldelim();
  } else if (body.kind === 'mutated') {
    writer.delimited(MUTATE).fork().bigint(1, body.firstTs);
    for (let left = body.results.length; left > 0; left--) writer.delimited(2).uint32(0);
    writer.ldelim();
  }
}

function writeValue(writer: WireWriter, found: NewestValue): void {
  if (found === 'locked') return void writer.number(3, 1);
  if (found.value !== undefined) writer.delimited(1).bytes(found.value);
  writer.bigint(2, found.version);
  if (found.value !== undefined && found.deadline !== undefined) writer.bigint(5, found.deadline);
}

function readResponse(reader: WireReader): Response | undefined {
  const id = reader.number(1) >>> 0;
  const field = reader.nextField;
  const from = field === GET || field === MUTATE ? reader.delimited(field) : undefined;
  const body = from && (field === GET ? readGot(from) : readMutated(from));
  return body !== undefined && from?.isAtEnd ? { id, body } : undefined;
}

function readGot(from: WireReader): StorageResponse | undefined {
  const values = readMessages(from, readValue);
  return values && { kind: 'got', values };
}

function readValue(from: WireReader): NewestValue {
  const found = { value: from.view(1), version: from.bigint(2) };
  if (from.number(3) !== 0) return 'locked';
  const deadline = from.isAtEnd ? 0n : from.bigint(5);
  return deadline === 0n ? found : { ...found, deadline };
}

function readMutated(from: WireReader): StorageResponse | undefined {
  const firstTs = from.bigint(1);
  const results = readRepeated(from, 2, () => WRITTEN);
  return results && { kind: 'mutated', firstTs, results };
}
