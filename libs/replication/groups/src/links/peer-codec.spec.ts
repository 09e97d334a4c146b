import { fastPeerMessage, WireReader } from '@synod/messages';
import { valueWithin } from '@synod/paxos';
import type { Message } from '@synod/paxos';
import * as fc from 'fast-check';
import { encodeGroupRecord } from '../disk/log-records';
import { generalCodec, peerProtocol } from './peer-codec';
import type { PeerMessage } from './peer-messages';

const codec = peerProtocol().up;
const general = generalCodec('synod.peer.v1.ExchangeRequest');

/** Protobuf encoding of a field that the codec does not know: field number 32, with the value 1. */
const UNKNOWN_FIELD = [0x80, 0x02, 1];

const kind = fc.constantFrom;
const record = <T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) => fc.record<T>(fields, { noNullPrototype: true });
const number = fc.oneof(fc.nat(200), fc.maxSafeNat(), kind(0, 2 ** 31, 2 ** 32));
const ballot = record({ round: number, replica: fc.nat() });
const value = fc.array(
  fc.uint8Array({ maxLength: 200, size: 'max' }).map((bytes) => Buffer.from(bytes)),
  { maxLength: 3 },
);
const inGroup = (message: fc.Arbitrary<Message>): fc.Arbitrary<PeerMessage> =>
  record({ kind: kind('group'), group: kind('', 'shard-7', '分片'), from: fc.nat(), to: fc.nat(), message });
const frequent = inGroup(
  fc.oneof(
    record({ kind: kind('accept'), ballot, instance: number, value, chosenThrough: number }),
    record({ kind: kind('accepted'), ballot, instance: number, chosenThrough: number }),
    record({ kind: kind('chosen', 'chosen-reply'), ballot, chosenThrough: number }),
    record({ kind: kind('confirm', 'confirmed'), ballot, round: number }),
    record({ kind: kind('confirm'), ballot, round: number, holdUs: fc.integer({ min: 1 }) }),
    record({ kind: kind('confirmed'), ballot, round: number, leaseGranted: kind(true) }),
  ),
);
const rare = fc.oneof(
  record({ kind: kind('heartbeat'), ledVersion: number }),
  record({ kind: kind('heartbeat'), ledVersion: number, unfit: kind(true), cannotVote: kind(true) }),
  record({ kind: kind('heartbeat'), ledVersion: number, cannotCall: kind(true), cutOff: kind(['n1', 'n2']) }),
  record({ kind: kind('heartbeat'), ledVersion: number, sentBytes: kind(1, 2 ** 40), receivedBytes: kind(2, 2 ** 41) }),
  fc.constant<PeerMessage>({
    kind: 'hello',
    clusterId: 'c',
    nodeId: 'n',
    incarnation: 'd',
    speaks: 1,
    understands: 1,
  }),
  inGroup(record({ kind: kind('pre-vote', 'take-over'), ballot })),
  inGroup(
    record({
      kind: kind('catch-up-reply'),
      entries: fc.array(record({ instance: number, value }), { maxLength: 2 }),
      chosenThrough: number,
    }),
  ),
);

describe('the codec between peers', () => {
  it('writes the same bytes as the general codec, and reads them back', async () => {
    const property = fc.property(fc.array(fc.oneof(frequent, rare), { maxLength: 5 }), (batch) => {
      const bytes = general.encode(batch);
      expect(Buffer.compare(codec.encode(batch), bytes)).toBe(0);
      expect(codec.decode(bytes)).toEqual(batch);
    });
    await fc.assert(property);
  });

  it('reads many commands into a packed value, whose message and log record equal those of an array', () => {
    const commands = Array.from({ length: 200 }, (_, size) => Buffer.alloc(size, size));
    const accept = {
      kind: 'accept',
      ballot: { round: 1, replica: 1 },
      instance: 1,
      value: commands,
      chosenThrough: 0,
    } as const;
    const bytes = general.encode([{ kind: 'group', group: 'g', from: 1, to: 2, message: accept }]);
    const decoded = codec.decode(bytes);
    const { message } = decoded[0] as unknown as { message: typeof accept };
    expect(Array.isArray(message.value)).toBe(false);
    expect(codec.encode(decoded)).toEqual(bytes);
    expect(encodeGroupRecord({ ...message, kind: 'voted' })).toEqual(encodeGroupRecord({ ...accept, kind: 'voted' }));
  });

  it('reads frequent messages without the general codec, and rejects truncated ones', async () => {
    const property = fc.property(frequent, (message) => {
      const bytes = general.encode([message]);
      expect(fastPeerMessage.read(WireReader.of(bytes).delimited(1)!, valueWithin)).toEqual(message);
      expect(() => codec.decode(bytes.subarray(0, -1))).toThrow('cut off');
    });
    await fc.assert(property);
  });

  it.each(['ballot', 'body', 'group message', 'peer message', 'batch'])('skips an unknown field in the %s', (place) => {
    const unknown = (here: string): number[] => (here === place ? UNKNOWN_FIELD : []);
    const nested = (field: number, ...bytes: number[]): number[] => [field * 8 + 2, bytes.length, ...bytes];
    const chosen = nested(11, ...nested(1, 8, 5, ...unknown('ballot'), 16, 1), ...unknown('body'), 16, 9);
    const message = nested(
      4,
      ...nested(1, 0x67),
      16,
      1,
      ...chosen,
      ...unknown('group message'),
      ...(place === 'group message' ? [24, 2] : []),
    );
    const bytes = Uint8Array.of(...unknown('batch'), ...nested(1, ...unknown('peer message'), ...message));
    expect(codec.decode(bytes)).toEqual(general.decode(bytes));
    expect(codec.decode(bytes)).toMatchObject([{ message: { ballot: { round: 5, replica: 1 }, chosenThrough: 9 } }]);
  });
});
