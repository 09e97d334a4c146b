import { fastPeerMessage, fromWireByMember, messageCodec, type peerV1, WireReader, WireWriter } from '@synod/messages';
import { type Message, type ReleasedLeases, type Value, valueWithin } from '@synod/paxos';
import type { Codec } from '@synod/runtime';
import { ballotFromWire, ballotToWire } from '../ballot-codec';
import type { FitnessFlags, LedGroup, PeerMessage } from './peer-messages';
import type { PeerProtocol } from './peer-link';

/** Returns the protocol for connections between two nodes. Messages are encoded as protobuf; see protos/synod/peer/v1/peer.proto. */
export function peerProtocol(): PeerProtocol {
  return {
    name: '/synod.peer.v1.Peer/Exchange',
    travelsAlone: true,
    up: batchCodec('synod.peer.v1.ExchangeRequest'),
    down: batchCodec('synod.peer.v1.ExchangeResponse'),
  };
}

type BatchName = 'synod.peer.v1.ExchangeRequest' | 'synod.peer.v1.ExchangeResponse';

/** Returns a codec that takes the fast path for frequent messages, and the general codec for all other messages. */
function batchCodec(name: BatchName): Codec<PeerMessage> {
  const general = generalCodec(name);
  const rare = messageCodec('synod.peer.v1.PeerMessage');
  const { covers, write: writeFrequent, read: readFrequent } = fastPeerMessage;
  const writer = new WireWriter();
  const write = (message: PeerMessage): void => {
    writer.delimited(1);
    if (covers(message)) {
      writeFrequent(writer.fork(), message as fastPeerMessage.Frequent<Value>);
      writer.ldelim();
    } else writer.bytes(rare.encode(toWire(message)));
  };
  return {
    encode: (batch) => writer.build(() => batch.forEach(write)),
    decode: (bytes) => {
      const reader = WireReader.of(bytes);
      const batch: PeerMessage[] = [];
      for (let next = reader.delimited(1); next !== undefined; next = reader.delimited(1)) {
        // The commands are copied, so that the log does not keep the whole network buffer in memory.
        batch.push(readFrequent(next, valueWithin) ?? fromWire(rare.decode(next.copy())));
      }
      return reader.isAtEnd ? batch : general.decode(bytes);
    },
  };
}

/** Returns the codec that protobufjs generates. It accepts unknown fields, and fields in any order. */
export function generalCodec(name: BatchName): Codec<PeerMessage> {
  const codec = messageCodec(name);
  return {
    encode: (batch) => codec.encode({ messages: batch.map(toWire) }),
    decode: (bytes) => codec.decode(bytes).messages.map(fromWire),
  };
}

function toWire(message: PeerMessage): peerV1.PeerMessage {
  switch (message.kind) {
    case 'hello': {
      const { clusterId, nodeId, incarnation, address = '', speaks, understands } = message;
      // A node of 0.5.0 opens no express connection to a peer without `hasExpress`.
      return {
        hello: { clusterId, nodeId, incarnation, address, speaks, understands, hasExpress: true },
      };
    }
    case 'heartbeat': {
      const { ledVersion, full, sentUs, echoUs, wallMs, sentBytes, receivedBytes, ...flags } = message;
      const receipt = { ...(sentBytes && { sentBytes }), ...(receivedBytes && { receivedBytes }) };
      return {
        heartbeat: {
          ledVersion,
          ...(sentUs && { sentUs }),
          ...(echoUs && { echoUs }),
          ...(wallMs && { wallMs }),
          ...(full && { full }),
          ...receipt,
          ...setFlags(flags),
        },
      };
    }
    case 'led-groups':
      return { ledGroups: { version: message.version, groups: message.groups.map(ledGroupToWire) } };
    case 'led-groups-request':
      return { ledGroupsRequest: {} };
    case 'removed':
      return { removed: { group: message.group, replicaId: message.replicaId } };
    case 'group':
      return {
        groupMessage: {
          group: message.group,
          fromReplicaId: message.from,
          toReplicaId: message.to,
          ...groupBodyToWire(message.message),
        },
      };
  }
}

const fromWire = fromWireByMember<peerV1.PeerMessage__Output, PeerMessage>('the peer message', {
  hello: ({ clusterId, nodeId, incarnation, address, speaks, understands, hasExpress }) => ({
    kind: 'hello',
    clusterId,
    nodeId,
    incarnation,
    // Members of 0.2.1 to 0.4.0 name the protocol of 0.5.0. Those before 0.4.0 lack `hasExpress`, and so can be refused here.
    speaks: hasExpress ? speaks : 0,
    understands,
    ...(address === '' ? {} : { address }),
  }),
  heartbeat: ({ ledVersion, full, sentUs, echoUs, wallMs, sentBytes, receivedBytes, ...flags }) => {
    const receipt = { sentBytes: Number(sentBytes) || undefined, receivedBytes: Number(receivedBytes) || undefined };
    const echo = {
      sentUs: Number(sentUs) || undefined,
      echoUs: Number(echoUs) || undefined,
      wallMs: Number(wallMs) || undefined,
    };
    return {
      kind: 'heartbeat',
      ledVersion: Number(ledVersion),
      ...(full && { full }),
      ...echo,
      ...receipt,
      ...setFlags(flags),
    };
  },
  ledGroups: ({ version, groups }) => ({
    kind: 'led-groups',
    version: Number(version),
    groups: groups.map(ledGroupFromWire),
  }),
  ledGroupsRequest: () => ({ kind: 'led-groups-request' }),
  removed: ({ group, replicaId }) => ({ kind: 'removed', group, replicaId }),
  groupMessage: (body) => {
    const { group, fromReplicaId: from, toReplicaId: to } = body;
    return { kind: 'group', group, from, to, message: groupBodyFromWire(body) };
  },
});

/** Returns the flags that are set. They have the same form on the wire. */
function setFlags(
  flags: FitnessFlags | Pick<peerV1.Heartbeat__Output, keyof FitnessFlags>,
): FitnessFlags & Pick<peerV1.Heartbeat, keyof FitnessFlags> {
  const { unfit, cannotCall, cannotVote, cutOff, unsteady, findsSick, cordoned, starved } = flags;
  return {
    ...(unfit && { unfit }),
    ...(cannotCall && { cannotCall }),
    ...(cannotVote && { cannotVote }),
    ...(cutOff !== undefined && cutOff.length > 0 && { cutOff: [...cutOff] }),
    ...(unsteady !== undefined && unsteady.length > 0 && { unsteady: [...unsteady] }),
    ...(findsSick && { findsSick }),
    ...(cordoned && { cordoned }),
    ...(starved && { starved }),
  };
}

function ledGroupToWire({ group, ballot, chosenThrough }: LedGroup): peerV1.LedGroup {
  return { group, ballot: ballotToWire(ballot), chosenThrough };
}

function ledGroupFromWire({ group, ballot, chosenThrough }: peerV1.LedGroup__Output): LedGroup {
  return { group, ballot: ballotFromWire(ballot), chosenThrough: Number(chosenThrough) };
}

function releasedToWire({ ballot, round }: ReleasedLeases): peerV1.ReleasedLeases {
  return { ballot: ballotToWire(ballot), round };
}

function releasedFromWire({ ballot, round }: peerV1.ReleasedLeases__Output): ReleasedLeases {
  return { ballot: ballotFromWire(ballot), round: Number(round) };
}

function groupBodyToWire(message: Message): peerV1.GroupMessage {
  switch (message.kind) {
    case 'pre-vote':
      return { probe: { ballot: ballotToWire(message.ballot) } };
    case 'pre-vote-reply': {
      const { ballot, granted, promised, chosenThrough } = message;
      return { probeReply: { ballot: ballotToWire(ballot), granted, promised: ballotToWire(promised), chosenThrough } };
    }
    case 'prepare':
      return {
        prepare: {
          ballot: ballotToWire(message.ballot),
          firstInstance: message.firstInstance,
          ...(message.released === undefined ? {} : { released: releasedToWire(message.released) }),
        },
      };
    case 'promise': {
      const { ballot, firstInstance, page, last, votes, chosenThrough } = message;
      return {
        promise: {
          ballot: ballotToWire(ballot),
          firstInstance,
          page,
          last,
          votes: votes.map((vote) => ({
            instance: vote.instance,
            ballot: ballotToWire(vote.ballot),
            commands: [...vote.value],
          })),
          chosenThrough,
        },
      };
    }
    case 'nack':
      return { nack: { ballot: ballotToWire(message.ballot), promised: ballotToWire(message.promised) } };
    case 'accept': {
      const { ballot, instance, value, chosenThrough } = message;
      return { accept: { ballot: ballotToWire(ballot), instance, commands: [...value], chosenThrough } };
    }
    case 'accepted': {
      const { ballot, instance, chosenThrough } = message;
      return { accepted: { ballot: ballotToWire(ballot), instance, chosenThrough } };
    }
    case 'chosen':
      return { chosen: { ballot: ballotToWire(message.ballot), chosenThrough: message.chosenThrough } };
    case 'chosen-reply':
      return { chosenReply: { ballot: ballotToWire(message.ballot), chosenThrough: message.chosenThrough } };
    case 'confirm':
      return {
        confirm: {
          ballot: ballotToWire(message.ballot),
          round: message.round,
          ...(message.holdUs === undefined ? {} : { holdUs: message.holdUs }),
        },
      };
    case 'confirmed':
      return {
        confirmed: {
          ballot: ballotToWire(message.ballot),
          round: message.round,
          ...(message.leaseGranted === undefined ? {} : { held: true }),
        },
      };
    case 'take-over':
      return {
        takeOver: {
          ballot: ballotToWire(message.ballot),
          ...(message.round === undefined ? {} : { leasing: true, round: message.round }),
        },
      };
    case 'catch-up':
      return { catchUp: { firstInstance: message.firstInstance } };
    case 'catch-up-reply': {
      const entries = message.entries.map(({ instance, value }) => ({ instance, commands: [...value] }));
      return { catchUpReply: { entries, chosenThrough: message.chosenThrough } };
    }
    case 'needs-snapshot':
      return { needsSnapshot: { truncatedThrough: message.truncatedThrough } };
  }
}

const groupBodyFromWire = fromWireByMember<peerV1.GroupMessage__Output, Message>('the group message', {
  probe: ({ ballot }) => ({ kind: 'pre-vote', ballot: ballotFromWire(ballot) }),
  probeReply: ({ ballot, granted, promised, chosenThrough }) => ({
    kind: 'pre-vote-reply',
    ballot: ballotFromWire(ballot),
    granted,
    promised: ballotFromWire(promised),
    chosenThrough: Number(chosenThrough),
  }),
  prepare: ({ ballot, firstInstance, released }) => ({
    kind: 'prepare',
    ballot: ballotFromWire(ballot),
    firstInstance: Number(firstInstance),
    ...(released === null ? {} : { released: releasedFromWire(released) }),
  }),
  promise: ({ ballot, firstInstance, page, last, votes, chosenThrough }) => ({
    kind: 'promise',
    ballot: ballotFromWire(ballot),
    firstInstance: Number(firstInstance),
    page,
    last,
    votes: votes.map((vote) => ({
      instance: Number(vote.instance),
      ballot: ballotFromWire(vote.ballot),
      value: owned(vote.commands),
    })),
    chosenThrough: Number(chosenThrough),
  }),
  nack: ({ ballot, promised }) => ({
    kind: 'nack',
    ballot: ballotFromWire(ballot),
    promised: ballotFromWire(promised),
  }),
  accept: ({ ballot, instance, commands, chosenThrough }) => ({
    kind: 'accept',
    ballot: ballotFromWire(ballot),
    instance: Number(instance),
    value: owned(commands),
    chosenThrough: Number(chosenThrough),
  }),
  accepted: ({ ballot, instance, chosenThrough }) => ({
    kind: 'accepted',
    ballot: ballotFromWire(ballot),
    instance: Number(instance),
    chosenThrough: Number(chosenThrough),
  }),
  chosen: ({ ballot, chosenThrough }) => ({
    kind: 'chosen',
    ballot: ballotFromWire(ballot),
    chosenThrough: Number(chosenThrough),
  }),
  chosenReply: ({ ballot, chosenThrough }) => ({
    kind: 'chosen-reply',
    ballot: ballotFromWire(ballot),
    chosenThrough: Number(chosenThrough),
  }),
  confirm: ({ ballot, round, holdUs }) => {
    const asks = Number(holdUs) === 0 ? {} : { holdUs: Number(holdUs) };
    return { kind: 'confirm', ballot: ballotFromWire(ballot), round: Number(round), ...asks };
  },
  confirmed: ({ ballot, round, held }) => ({
    kind: 'confirmed',
    ballot: ballotFromWire(ballot),
    round: Number(round),
    ...(held ? { leaseGranted: true } : {}),
  }),
  takeOver: ({ ballot, leasing, round }) => ({
    kind: 'take-over',
    ballot: ballotFromWire(ballot),
    ...(leasing ? { round: Number(round) } : {}),
  }),
  catchUp: ({ firstInstance }) => ({ kind: 'catch-up', firstInstance: Number(firstInstance) }),
  catchUpReply: ({ entries, chosenThrough }) => ({
    kind: 'catch-up-reply',
    entries: entries.map(({ instance, commands }) => ({ instance: Number(instance), value: owned(commands) })),
    chosenThrough: Number(chosenThrough),
  }),
  needsSnapshot: ({ truncatedThrough }) => ({ kind: 'needs-snapshot', truncatedThrough: Number(truncatedThrough) }),
});

/**
 * Copies commands out of the network buffer. Commands stay in memory for a long time. Without a copy, each command would keep the much
 * larger network buffer in memory.
 */
function owned(commands: readonly Buffer[]): Value {
  return commands.map((command) => Buffer.from(command));
}
