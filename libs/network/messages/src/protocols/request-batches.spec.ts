import { messageCodec } from '../protobuf/message-codec';
import { generalStorageProtocol, storageProtocol } from './storage-codec';

const { up, down, cancellation } = storageProtocol();
const body = { kind: 'get', shard: 1, keys: [Buffer.from('k')], wait: false } as const;
const requests = [
  { id: 1, body, clusterId: 'c', timeoutMs: 2_000 },
  { id: 2, body, clusterId: 'c' },
];

it('both codecs carry the time limit of each request', () => {
  const general = generalStorageProtocol().up;
  expect(up.encode(requests)).toEqual(general.encode(requests));
  for (const codec of [up, general]) expect(codec.decode(up.encode(requests))).toEqual(requests);
});

it('a cancellation follows the requests of its batch, in a field of its own', () => {
  const batch = [...requests, { id: 1, body: cancellation!, cancels: true as const }];
  expect(up.decode(up.encode(batch))).toEqual(batch);
  expect(messageCodec('synod.storage.v1.ExchangeRequest').decode(up.encode(batch)).requests).toHaveLength(2);
});

it('a heartbeat names the oldest request in progress, and the credit for large writes', () => {
  const heartbeat = {
    id: 0,
    body: { kind: 'error', error: { kind: 'unavailable', message: '', oldestId: 7, creditBytes: 1 << 20 } },
  } as const;
  expect(down.decode(down.encode([heartbeat]))).toEqual([heartbeat]);
});

it.each([[['a', 'a', 'a']], [['a', undefined, undefined]], [[undefined, '店\t"ann"', '店\t"ann"']], [['a', 'b', 'a']]])(
  'both codecs give each request its origin: %j',
  (origins) => {
    const batch = origins.map((origin, id) => ({ id: id + 1, body, origin }));
    const { up: general } = generalStorageProtocol();
    for (const [writer, reader] of [
      [up, general],
      [general, up],
      [up, up],
    ] as const)
      expect(reader.decode(writer.encode(batch)).map(({ origin }) => origin)).toEqual(origins);
  },
);
