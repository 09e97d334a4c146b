import type { WireReader, WireWriter } from '@synod/messages';
import { type Ballot, type Message, type Value, valueWithin } from '@synod/paxos';
import type { PeerMessage } from './peer-messages';

// Hand-written protobuf codec for the messages of phase 2 and of read confirmation. It writes the same bytes as the generated codec, without
// intermediate objects. The field numbers come from protos/synod/peer/v1/peer.proto.

/** Field number of `PeerMessage.group_message`. */
const GROUP_MESSAGE = 4;
/** Field numbers in `GroupMessage.body`. */
const BODY = { accept: 9, accepted: 10, chosen: 11, 'chosen-reply': 12, confirm: 13, confirmed: 14 } as const;

type FrequentBody = Extract<Message, { kind: keyof typeof BODY }>;
type FrequentMessage = Extract<PeerMessage, { kind: 'group' }> & { readonly message: FrequentBody };

export function isFrequent(message: PeerMessage): message is FrequentMessage {
  return message.kind === 'group' && message.message.kind in BODY;
}

/** Writes the fields of one `PeerMessage`. */
export function writeFrequent(writer: WireWriter, { group, from, to, message }: FrequentMessage): WireWriter {
  writer.delimited(GROUP_MESSAGE).fork();
  writer.delimited(1).string(group).number(2, from).number(3, to);
  writer.delimited(BODY[message.kind]).fork();
  writer.delimited(1).fork().number(1, message.ballot.round).number(2, message.ballot.replica).ldelim();
  return writeBody(writer, message).ldelim().ldelim();
}

function writeBody(writer: WireWriter, message: FrequentBody): WireWriter {
  switch (message.kind) {
    case 'accept':
      writer.number(2, message.instance);
      message.value.forEach((command) => writer.delimited(3).bytes(command));
      return writer.number(4, message.chosenThrough);
    case 'accepted':
      return writer.number(2, message.instance).number(3, message.chosenThrough);
    case 'chosen':
    case 'chosen-reply':
      return writer.number(2, message.chosenThrough);
    case 'confirm':
      writer.number(2, message.round);
      return message.holdUs === undefined ? writer : writer.number(3, message.holdUs);
    case 'confirmed':
      writer.number(2, message.round);
      return message.leaseGranted === undefined ? writer : writer.number(3, 1);
  }
}

/**
 * Decodes one `PeerMessage` with hand-written code, as a fast path for frequent messages.
 * @returns undefined for a rare kind of message, or if fields are unknown or out of order; the caller must then use the generated codec
 */
export function readFrequent(reader: WireReader): PeerMessage | undefined {
  const envelope = reader.delimited(GROUP_MESSAGE);
  if (envelope === undefined) return undefined;
  const group = envelope.name(1) ?? '';
  const from = envelope.number(2);
  const to = envelope.number(3);
  const field = envelope.nextField;
  const body = envelope.delimited(field);
  const ballot = body?.delimited(1);
  if (body === undefined || ballot === undefined) return undefined;
  const message = readBody(body, field, { round: ballot.number(1), replica: ballot.number(2) });
  const complete = message !== undefined && ballot.isAtEnd && body.isAtEnd && envelope.isAtEnd && reader.isAtEnd;
  return complete ? { kind: 'group', group, from, to, message } : undefined;
}

function readBody(body: WireReader, field: number, ballot: Ballot): FrequentBody | undefined {
  switch (field) {
    case BODY.accept:
      return {
        kind: 'accept',
        ballot,
        instance: body.number(2),
        value: readCommands(body),
        chosenThrough: body.number(4),
      };
    case BODY.accepted:
      return { kind: 'accepted', ballot, instance: body.number(2), chosenThrough: body.number(3) };
    case BODY.chosen:
      return { kind: 'chosen', ballot, chosenThrough: body.number(2) };
    case BODY['chosen-reply']:
      return { kind: 'chosen-reply', ballot, chosenThrough: body.number(2) };
    case BODY.confirm: {
      const round = body.number(2);
      const holdUs = body.number(3);
      return holdUs === 0 ? { kind: 'confirm', ballot, round } : { kind: 'confirm', ballot, round, holdUs };
    }
    case BODY.confirmed: {
      const round = body.number(2);
      if (body.number(3) === 0) return { kind: 'confirmed', ballot, round };
      return { kind: 'confirmed', ballot, round, leaseGranted: true };
    }
    default:
      return undefined;
  }
}

/** Returns copies of the commands, so that the log does not keep the whole network buffer in memory. */
function readCommands(body: WireReader): Value {
  const { bytes, bounds } = body.copyRepeated(3);
  return valueWithin(bytes, bounds);
}
