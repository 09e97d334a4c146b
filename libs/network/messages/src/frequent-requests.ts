import type { ErrorResponse, Numbered } from '@synod/runtime';
import {
  type DirectCoding,
  readMessages,
  readRepeated,
  readRequests,
  writeMessages,
  writeRequests,
} from './direct-codec';
import {
  isPlain,
  readAttempt,
  readDecision,
  readHandle,
  readVersion,
  readWrite,
  writeDecision,
  writeHandle,
  writeWork,
} from './frequent-transactions';
import type { Mutation, MutationResult } from './mutation';
import type { NewestValue, StorageRequest, StorageResponse } from './storage';
import type { WireReader } from './wire-reader';
import type { WireWriter } from './wire-writer';
import { readLead, readAttestations, writeLead, writeAttestation } from './attestation';

// Gets, plain puts, the steps of a plain transaction, and their answers. The field numbers come from protos/synod/storage/v1/storage.proto.

type Request = Numbered<StorageRequest>;
type Response = Numbered<StorageResponse | ErrorResponse>;
type Vote = StorageRequest & { kind: 'prepare' | 'commit-one-phase' };

/** Field numbers in `Request.body` and `Response.body`. */
const READ = 2;
const PREPARE = 4;
const COMMIT = 5;
const RECORD = 6;
const RESOLVED = 7;
const RESOLVE = 8;
const GET = 9;
const MUTATE = 10;
const ATTEST = 13;
const WRITTEN: MutationResult = { outcome: 'written', number: 0 };

export const FREQUENT_REQUESTS: DirectCoding<Request> = {
  covers: ({ body, traceparent }) => traceparent === undefined && isFrequentRequest(body),
  write: (writer, batch) => writeRequests(writer, batch, writeRequest),
  read: (reader) => readRequests(reader, readRequest),
};

export const FREQUENT_RESPONSES: DirectCoding<Response> = {
  covers: ({ body }) => isFrequentResponse(body),
  write: (writer, batch) => writeMessages(writer, batch, writeResponse),
  read: (reader) => readMessages(reader, readResponse),
};

function isFrequentRequest(body: StorageRequest): boolean {
  if (body.kind === 'mutate') return body.mutations.every(isPlainPut);
  if (body.kind === 'prepare' || body.kind === 'commit-one-phase') return isPlain(body);
  return body.kind === 'get' || body.kind === 'read' || body.kind === 'resolve' || body.kind === 'attest';
}

function isFrequentResponse(body: Response['body']): boolean {
  if (body.kind === 'mutated') return body.results.every(isPlainResult);
  if (body.kind === 'record') return body.record.state !== 'none';
  if (body.kind === 'read') return body.values.every(({ claimed }) => claimed === undefined);
  return body.kind === 'got' || body.kind === 'prepared' || body.kind === 'resolved' || body.kind === 'attestations';
}

function isPlainPut(mutation: Mutation): boolean {
  return mutation.kind === 'put' && mutation.value !== undefined && mutation.ttlMs === undefined;
}

function isPlainResult({ outcome, number }: MutationResult): boolean {
  return outcome === 'written' && number === 0;
}

function writeRequest(writer: WireWriter, body: StorageRequest): void {
  if (body.kind === 'get') {
    writer.delimited(GET).fork().number(1, body.shard);
    for (const key of body.keys) writer.delimited(2).bytes(key);
    writer.number(3, Number(body.wait));
    if (body.attested) writer.number(4, 1);
    writer.ldelim();
  } else if (body.kind === 'attest') {
    writer.delimited(ATTEST).fork().packed(2, body.shards).ldelim();
  } else if (body.kind === 'mutate') {
    writer.delimited(MUTATE).fork().number(1, body.shard).bigint(2, body.session).number(3, body.sequence);
    for (const { key, value } of body.mutations as readonly { key: Buffer; value: Buffer }[])
      writer.delimited(4).fork().delimited(1).bytes(key).delimited(2).bytes(value).ldelim();
    writer.number(5, Number(body.wait)).ldelim();
  } else if (body.kind === 'read') {
    writer.delimited(READ).fork().number(1, body.shard);
    for (const key of body.keys) writer.delimited(2).bytes(key);
    writer.bigint(3, body.readTs);
    if (body.attested) writer.number(4, 1);
    writer.ldelim();
  } else if (body.kind === 'resolve') {
    writeHandle(writer.delimited(RESOLVE).fork().number(1, body.shard), 2, body.txn);
    writeDecision(writer, 3, body.outcome);
    writer.ldelim();
  } else if (body.kind === 'prepare' || body.kind === 'commit-one-phase') writeVote(writer, body);
}

function writeVote(writer: WireWriter, vote: Vote): void {
  writer.delimited(vote.kind === 'prepare' ? PREPARE : COMMIT).fork();
  writeWork(writer.number(1, vote.shard), 2, vote);
  writer.number(6, Number(vote.alone));
  if (vote.kind === 'commit-one-phase') writer.bigint(7, vote.afterTs).packed(8, vote.otherShards ?? []);
  writer.ldelim();
}

function readRequest(from: WireReader, field: number): StorageRequest | undefined {
  const shard = from.number(1) >>> 0;
  switch (field) {
    case GET:
      return { kind: 'get', shard, keys: readKeys(from), wait: from.number(3) !== 0, attested: readAttested(from) };
    case ATTEST:
      return { kind: 'attest', shard: 0, shards: from.packed(2) };
    case MUTATE:
      return readMutate(from, shard);
    case READ:
      return { kind: 'read', shard, keys: readKeys(from), readTs: from.bigint(3), attested: readAttested(from) };
    case PREPARE:
    case COMMIT:
      return readVote(from, field, shard);
    case RESOLVE: {
      const txn = readHandle(from, 2);
      const outcome = readDecision(from.delimited(3));
      return txn && outcome && { kind: 'resolve', shard, txn, outcome };
    }
    default:
      return undefined;
  }
}

function readAttested(from: WireReader): true | undefined {
  return from.number(4) !== 0 || undefined;
}

function readKeys(from: WireReader): Buffer[] {
  const keys: Buffer[] = [];
  for (let key = from.view(2); key !== undefined; key = from.view(2)) keys.push(key);
  return keys;
}

function readVote(from: WireReader, field: number, shard: number): Vote | undefined {
  const attempt = readAttempt(from, 2);
  const reads = readRepeated(from, 3, readVersion);
  const writes = readRepeated(from, 4, readWrite);
  if (attempt === undefined || reads === undefined || writes === undefined) return undefined;
  const alone = from.number(6) !== 0;
  if (field === PREPARE) return { kind: 'prepare', shard, attempt, alone, reads, ranges: [], writes };
  const afterTs = from.bigint(7);
  const listed = from.packed(8);
  const otherShards = listed.length > 0 ? listed : undefined;
  return { kind: 'commit-one-phase', shard, attempt, alone, reads, ranges: [], writes, afterTs, otherShards };
}

function readMutate(from: WireReader, shard: number): StorageRequest | undefined {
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
  if (body.kind === 'got' || body.kind === 'read') {
    writer.delimited(body.kind === 'got' ? GET : READ).fork();
    writeMessages(writer, body.values, writeValue);
    if (body.lead !== undefined) {
      writeLead(writer.delimited(2).fork(), body.lead);
      writer.ldelim();
    }
    writer.ldelim();
  } else if (body.kind === 'attestations') {
    writeMessages(writer.delimited(ATTEST).fork(), body.attestations, writeAttestation);
    writer.ldelim();
  } else if (body.kind === 'mutated') {
    writer.delimited(MUTATE).fork().bigint(1, body.firstTs);
    for (let left = body.results.length; left > 0; left--) writer.delimited(2).uint32(0);
    writer.ldelim();
  } else if (body.kind === 'prepared') writer.delimited(PREPARE).fork().bigint(1, body.prepTs).ldelim();
  else if (body.kind === 'resolved') writer.delimited(RESOLVED).uint32(0);
  else if (body.kind === 'record' && body.record.state !== 'none') writeDecision(writer, RECORD, body.record);
}

function writeValue(writer: WireWriter, found: NewestValue): void {
  if (found === 'locked') {
    writer.number(3, 1);
    return;
  }
  if (found.value !== undefined) writer.delimited(1).bytes(found.value);
  writer.bigint(2, found.version);
  if (found.value !== undefined && found.deadline !== undefined) writer.bigint(5, found.deadline);
}

function readResponse(reader: WireReader): Response | undefined {
  const id = reader.number(1) >>> 0;
  const field = reader.nextField;
  const from = reader.delimited(field);
  const body = from && readBody(from, field);
  return body !== undefined && from?.isAtEnd ? { id, body } : undefined;
}

function readBody(from: WireReader, field: number): StorageResponse | undefined {
  switch (field) {
    case GET: {
      const values = readMessages(from, readValue);
      const leads = readRepeated(from, 2, readLead);
      return values && leads && { kind: 'got', values, lead: leads.at(-1) };
    }
    case ATTEST: {
      const attestations = readAttestations(from);
      return attestations && { kind: 'attestations', attestations };
    }
    case MUTATE:
      return readMutated(from);
    case READ: {
      const values = readMessages(from, readUnlocked);
      const leads = readRepeated(from, 2, readLead);
      return values && leads && { kind: 'read', values, lead: leads.at(-1) };
    }
    case PREPARE:
      return { kind: 'prepared', prepTs: from.bigint(1) };
    case RECORD: {
      const record = readDecision(from);
      return record && { kind: 'record', record };
    }
    case RESOLVED:
      return { kind: 'resolved' };
    default:
      return undefined;
  }
}

function readUnlocked(from: WireReader): Exclude<NewestValue, 'locked'> | undefined {
  const found = readValue(from);
  return found === 'locked' ? undefined : found;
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
