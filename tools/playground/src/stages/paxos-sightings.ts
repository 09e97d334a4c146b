import { peerProtocol } from '@synod/groups';
import { formatBallot, type Message, type Value } from '@synod/paxos';
import type { Sighting } from '../engine/wire';

export const PEER_PROTOCOL = peerProtocol().name;

/** Label for a log value that contains no commands. */
const NO_OP = 'no-op';

/** Returns the Paxos message inside a message between nodes; undefined for heartbeats and other protocols. */
export function paxosMessageIn(protocol: string, outer: unknown): { group: string; message: Message } | undefined {
  const envelope = outer as { kind: string; group: string; message: Message };
  return protocol === PEER_PROTOCOL && envelope.kind === 'group' ? envelope : undefined;
}

/** Returns the commands of a value as text. Leaves out the fencing ballot, which begins with a zero byte. */
export function valueText(value: Value): string {
  const commands = [...value].filter((command) => command[0] !== 0);
  return commands.map((command) => Buffer.from(command).toString()).join('') || NO_OP;
}

/** Describes the messages of an election. */
export function sightElection(message: Message): Sighting | undefined {
  if (!('ballot' in message)) return undefined;
  const ballot = formatBallot(message.ballot);
  switch (message.kind) {
    case 'pre-vote':
      return { topic: 'pre-vote', label: 'pre-vote', args: {} };
    case 'pre-vote-reply':
      return message.granted
        ? { topic: 'pre-vote-granted', label: 'yes', args: {} }
        : { topic: 'pre-vote-refused', label: 'no', args: {} };
    case 'prepare':
    case 'promise':
      return { topic: message.kind, label: `${message.kind} ${ballot}`, args: { ballot } };
    case 'nack':
      return { topic: 'nack', label: `nack ${ballot}`, args: { ballot, promised: formatBallot(message.promised) } };
    default:
      return undefined;
  }
}

/** Describes the messages of a group whose commands are text. */
export function sightPaxos(message: Message): Sighting | undefined {
  switch (message.kind) {
    case 'promise': {
      if (message.votes.length === 0) return sightElection(message);
      const args = {
        ballot: formatBallot(message.ballot),
        value: message.votes.map(({ value }) => valueText(value)).join(', '),
      };
      return { topic: 'promise-with-votes', label: `promise ${args.ballot} + ${args.value}`, args };
    }
    case 'accept': {
      const args = {
        ballot: formatBallot(message.ballot),
        instance: message.instance,
        value: valueText(message.value),
      };
      return { topic: 'accept', label: `accept ${args.value}`, args };
    }
    case 'accepted':
      return { topic: 'accepted', label: 'accepted', args: { instance: message.instance } };
    case 'chosen':
      return { topic: 'chosen', label: 'chosen', args: { instance: message.chosenThrough } };
    case 'catch-up-reply': {
      const value = message.entries.map((entry) => valueText(entry.value)).join(', ');
      return value === '' ? undefined : { topic: 'catch-up', label: 'catch-up', args: { value } };
    }
    default:
      return sightElection(message);
  }
}
