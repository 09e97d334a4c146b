import { dispatchProtocol } from './dispatch-codec';
import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { ByteWriter, type Codec } from '@synod/runtime';
import protobuf from 'protobufjs';
import { coordinatorProtocol, generalCoordinatorProtocol } from './coordinator-codec';
import * as fastRequests from '../gen/fast/storage-requests';
import * as fastResponses from '../gen/fast/storage-responses';
import type { MessageTypes } from '../gen/types';
import { jsonCodecs, JsonError } from '../protobuf/json-codec';
import { messageCodec } from '../protobuf/message-codec';
import { oracleProtocol } from './oracle-codec';
import { packRows, rowBounds } from '../rows/packed-rows';
import { messageType } from '../protobuf/schema';
import { generalStorageProtocol, storageProtocol } from './storage-codec';
import { noticeProtocol } from '../storage/watch';
import { WireError } from '../protobuf/wire-error';
import { WireReader } from '../protobuf/wire-reader';

const key = Buffer.from('key');
const SCALARS: Record<string, unknown> = { string: 'text', bytes: key, bool: true };
const packed = (): ByteWriter => new ByteWriter().blob(key);
const ROW = packed().blob(key).int64(1n).int64(0n).finish();
/** Values of the fields of type bytes that have a format of their own. */
const PACKED: Record<string, Buffer> = {
  rows: ROW,
  linked: ROW,
  changes: packed().int64(1n).byte(1).blob(key).int64(2n).finish(),
};
const isOwnError = (error: unknown): boolean =>
  error instanceof WireError || ofKind('invalid-argument', 'corrupt')(error);

/** Returns messages that together have every field, every member of a oneof and every value of an enum. */
function messagesOf(type: protobuf.Type, outer: readonly protobuf.Type[] = []): object[] {
  if (outer.includes(type)) return [{}];
  const settingsOf = ({ name, resolvedType: inner, repeated, type: scalar }: protobuf.Field): object[] => {
    let values = [(scalar === 'bytes' ? PACKED[name] : undefined) ?? SCALARS[scalar] ?? 1];
    if (inner instanceof protobuf.Type) values = messagesOf(inner, [...outer, type]);
    if (inner instanceof protobuf.Enum) values = Object.values(inner.values).filter(Boolean).reverse();
    return values.map((value) => ({ [name]: repeated ? [value] : value }));
  };
  const choices = [
    ...type.fieldsArray.filter(({ partOf, map }) => partOf === null && !map).map(settingsOf),
    ...type.oneofsArray.map(({ fieldsArray }) => fieldsArray.flatMap(settingsOf)),
  ];
  const length = Math.max(1, ...choices.map((each) => each.length));
  return Array.from(
    { length },
    (_, at) => Object.assign({}, ...choices.map((each) => each[at % each.length])) as object,
  );
}

function samplesOf(name: string): Buffer[] {
  const type = messageType(name);
  return messagesOf(type).map((message) => Buffer.from(type.encode(message).finish()));
}

/** Returns the samples that a codec accepts. The schema allows a few combinations of fields that a protocol forbids. */
function validSamples(codec: Codec<unknown>, name: string): { codec: Codec<unknown>; bytes: Buffer }[] {
  const all = samplesOf(name);
  const valid = all.filter((bytes) => {
    try {
      return codec.decode(bytes).length > 0;
    } catch (error) {
      if (isOwnError(error)) return false;
      throw error;
    }
  });
  expect(valid.length).toBeGreaterThan(all.length / 2);
  return valid.map((bytes) => ({ codec, bytes }));
}

it.each([
  ['synod.storage.v1.Exchange', storageProtocol],
  ['synod.txn.v1.Exchange', coordinatorProtocol],
  ['synod.consensus.v1.Exchange', oracleProtocol],
  ['synod.storage.v1.Poll', dispatchProtocol],
  ['synod.storage.v1.Notify', noticeProtocol],
])('a changed batch of %s is rejected, or is complete enough to be sent again', (name, protocol) => {
  const { up, down } = protocol();
  const all = [...validSamples(up, `${name}Request`), ...validSamples(down, `${name}Response`)];
  const parse = (bytes: Buffer, sample: number): Uint8Array => {
    const { codec } = all[sample]!;
    return codec.encode(codec.decode(bytes));
  };
  return fuzz({ samples: all.map(({ bytes }) => bytes), parse, isOwnError });
});

it('the fast path rejects a changed batch, or reads it as the general codec does', () => {
  const [storage, coordinator] = [storageProtocol(), coordinatorProtocol()];
  const [slowStorage, slowCoordinator] = [generalStorageProtocol(), generalCoordinatorProtocol()];
  const [txn, version] = [{ id: 't', anchor: 1 }, 2n ** 58n];
  const outcome = { state: 'committed', attempt: 1, commitTs: version } as const;
  const attempt = { txn, attempt: 1, priority: 3n };
  const work = { attempt, reads: [{ key, version }], writes: [{ key, value: key }], ranges: [] };
  const mutations = [{ kind: 'put', key, value: key }] as const;
  const requests = storage.up.encode([
    { id: 1, body: { kind: 'get', shard: 1, keys: [key], wait: true }, timeoutMs: 500 },
    { id: 2, body: { kind: 'mutate', shard: 1, session: 2n, sequence: 3, mutations, wait: false } },
    { id: 3, body: { kind: 'prepare', shard: 1, alone: false, ...work } },
    { id: 4, body: { kind: 'resolve', shard: 1, txn, outcome }, clusterId: 'c' },
  ]);
  const responses = storage.down.encode([
    { id: 1, body: { kind: 'got', values: [{ value: key, version }], lead: { round: 2, replica: 1, attesters: [2] } } },
    { id: 2, body: { kind: 'mutated', firstTs: version, results: [{ outcome: 'written', number: 0 }] } },
    { id: 3, body: { kind: 'prepared', prepTs: version } },
    { id: 4, body: { kind: 'record', record: outcome } },
  ]);
  const outcomes = coordinator.down.encode([
    { id: 1, body: { kind: 'outcome', outcome, conflict: false, reason: '', key: undefined } },
  ]);
  expect(fastRequests.read(WireReader.of(requests))).toHaveLength(4);
  expect(fastResponses.read(WireReader.of(responses))).toHaveLength(4);
  const fast = [storage.up, storage.down, coordinator.down];
  const general = [slowStorage.up, slowStorage.down, slowCoordinator.down];
  return fuzz({
    samples: [requests, responses, outcomes].map((bytes) => Buffer.from(bytes)),
    parse: (bytes, sample) => expect(fast[sample]!.decode(bytes)).toEqual(general[sample]!.decode(bytes)),
    isOwnError,
  });
});

it('a changed message of a public API is read or rejected', () => {
  const names: (keyof MessageTypes)[] = [
    'etcdserverpb.TxnRequest',
    'etcdserverpb.WatchRequest',
    'etcdserverpb.TxnResponse',
  ];
  const all = names.flatMap((name) => samplesOf(name).map((bytes) => ({ bytes, codec: messageCodec(name) })));
  const parse = (bytes: Buffer, sample: number): unknown => all[sample]!.codec.decode(bytes);
  return fuzz({ samples: all.map(({ bytes }) => bytes), parse, isOwnError });
});

it('changed packed rows are read or corrupt', () => {
  const samples = [packRows([key, Buffer.alloc(0), Buffer.alloc(20)].map((value) => ({ key, value })))];
  return fuzz({ samples, parse: rowBounds, isOwnError: ofKind('corrupt') });
});

it('a transaction record with an unknown state is rejected', () => {
  const type = messageType('synod.txn.v1.ExchangeResponse');
  const outcome = { state: 'aborted', attempt: 77 } as const;
  const { down } = coordinatorProtocol();
  const bytes = down.encode([
    { id: 1, body: { kind: 'outcome', outcome, conflict: false, reason: '', key: undefined } },
  ]);
  // The state and the tag of the attempt precede the attempt.
  bytes[bytes.indexOf(77) - 2] = 9;
  expect(JSON.stringify(type.decode(bytes))).toContain('"state":9');
  expect(() => down.decode(bytes)).toThrow(WireError);
});

describe('JSON', () => {
  const txn = jsonCodecs('etcdserverpb.KV', 'Txn').request;

  it('a changed request is rejected, or gives a valid message', () => {
    const watch = jsonCodecs('etcdserverpb.Watch', 'Watch').request;
    const all = [
      ...samplesOf('etcdserverpb.TxnRequest').map((bytes) => ({ codec: txn, json: txn.decode(bytes) })),
      ...samplesOf('etcdserverpb.WatchRequest').map((bytes) => ({ codec: watch, json: watch.decode(bytes) })),
      {
        codec: txn,
        json: '{"compare":[{"result":"LESS"}],"failure":[{"request_txn":{"success":[{"request_txn":{}}]}}]}',
      },
    ];
    return fuzz({
      samples: all.map(({ json }) => Buffer.from(json)),
      tokens: JSON_TOKENS,
      parse: (bytes, sample) => all[sample]!.codec.decode(all[sample]!.codec.encode(bytes.toString())),
      isOwnError: (error) => error instanceof JsonError,
    });
  });

  it('a transaction may be nested as deeply as in protobuf, and no deeper', () => {
    const nested = (depth: number): string => `${'{"success":[{"request_txn":'.repeat(depth)}{}${'}]}'.repeat(depth)}`;
    expect(txn.decode(txn.encode(nested(50)))).toBe(nested(50));
    for (const depth of [51, 20_000]) expect(() => txn.encode(nested(depth))).toThrow(JsonError);
  });

  // In quadratic time, each of these takes many minutes.
  it.each([
    ['digits', `{"compare":${'1'.repeat(1e6)}.5}`],
    ['escaped quotes', `{"a":1234567890123456,"b":"${'\\"'.repeat(5e5)}`],
    ['padding', `{"compare":[{"key":"${'='.repeat(1e6)}a"}]}`],
  ])('a malformed request with a megabyte of %s is rejected', (_, json) => {
    expect(() => txn.encode(json)).toThrow(JsonError);
  });

  it('the name of an inherited property is no value of an enum', () => {
    expect(() => txn.encode('{"compare":[{"result":"constructor"}]}')).toThrow(JsonError);
  });
});
