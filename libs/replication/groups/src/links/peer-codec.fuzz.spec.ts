import { fuzz } from '@synod/harness';
import { WireError } from '@synod/messages';
import type { Message } from '@synod/paxos';
import { generalCodec, peerProtocol } from './peer-codec';
import type { PeerMessage } from './peer-messages';

const codec = peerProtocol().up;
const general = generalCodec('synod.peer.v1.ExchangeRequest');

const ballot = { round: 300, replica: 2 };
const [instance, chosenThrough, value] = [2 ** 33, 9, [Buffer.from('command'), Buffer.alloc(0)]];
const IN_GROUP: Message[] = [
  { kind: 'pre-vote', ballot },
  { kind: 'pre-vote-reply', ballot, granted: true, promised: ballot, chosenThrough },
  { kind: 'prepare', ballot, firstInstance: 1, released: { ballot, round: 4 } },
  {
    kind: 'promise',
    ballot,
    firstInstance: 1,
    page: 1,
    last: true,
    votes: [{ instance, ballot, value }],
    chosenThrough,
  },
  { kind: 'nack', ballot, promised: ballot },
  { kind: 'accept', ballot, instance, value, chosenThrough },
  { kind: 'accepted', ballot, instance, chosenThrough },
  { kind: 'chosen', ballot, chosenThrough },
  { kind: 'chosen-reply', ballot, chosenThrough },
  { kind: 'confirm', ballot, round: 4, holdUs: 1_000 },
  { kind: 'confirmed', ballot, round: 4, leaseGranted: true },
  { kind: 'take-over', ballot, round: 4 },
  { kind: 'catch-up', firstInstance: 1 },
  { kind: 'catch-up-reply', entries: [{ instance, value }], chosenThrough },
  { kind: 'needs-snapshot', truncatedThrough: 8 },
];
const MESSAGES: PeerMessage[] = [
  ...IN_GROUP.map((message) => ({ kind: 'group', group: 'shard-7', from: 1, to: 2, message }) as const),
  { kind: 'hello', clusterId: 'c', nodeId: 'n1', incarnation: 'i', address: 'n1:1', speaks: 1, understands: 2 },
  { kind: 'heartbeat', ledVersion: 3, sentUs: 5, echoUs: 4 },
  { kind: 'led-groups', version: 3, groups: [{ group: 'g', ballot, chosenThrough }] },
  { kind: 'led-groups-request' },
  { kind: 'removed', group: 'g', replicaId: 2 },
];

it('a changed batch is rejected, or is read as the general codec reads it', () =>
  fuzz({
    samples: [MESSAGES, ...MESSAGES.map((message) => [message])].map((batch) => Buffer.from(codec.encode(batch))),
    parse: (bytes) => expect(codec.decode(bytes)).toEqual(general.decode(bytes)),
    isOwnError: (error) => error instanceof WireError,
  }));
