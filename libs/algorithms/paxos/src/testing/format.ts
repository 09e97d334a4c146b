import { formatBallot } from '../ballot';
import { changeIn, type Configuration, type ConfiguredMember } from '../configuration';
import type { Delivery, Effects } from '../effects';
import { isFenced, fencingBallotOf } from '../fencing';
import type { Envelope, Message, ReleasedLeases, Value } from '../messages';
import type { ReplicaRecord } from '../records';

/** Formats a Paxos value for a trace. For example, `put+delete@4.2` means two commands proposed in ballot 4.2. */
export function formatValue(value: Value): string {
  const change = changeIn(value);
  if (change !== undefined) return formatConfiguration(change);
  const ballot = fencingBallotOf(value);
  if (ballot !== undefined) return `${formatValue(value.slice(1))}@${formatBallot(ballot)}`;
  return value.length === 0
    ? 'no-op'
    : value
        .slice()
        .map((command) => Buffer.from(command).toString())
        .join('+');
}

function formatDelivery({ instance, value, term }: Delivery): string {
  return `${instance}=${formatValue(value)}${isFenced(value, term) ? ' fenced' : ''}`;
}

/** Formats a configuration for a trace: `members-2(1,2,3,4?)` is version 2, and replica 4 is a learner. See `parseMembers` for all marks. */
export function formatConfiguration({ version, members }: Configuration): string {
  return `members-${version}(${members.map(formatMember).join()})`;
}

const JOINT_MARKS = { promoted: '+', demoted: '-', removed: '!' } as const;

function formatMember({ replicaId, learner, joint }: ConfiguredMember): string {
  return `${replicaId}${learner ? '?' : ''}${joint === undefined ? '' : JOINT_MARKS[joint]}`;
}

/**
 * Parses a list of members, such as `1,2,3-,4+,5?`. A `?` marks a learner. In a joint configuration, `+` marks a promoted voter, `-` a
 * demoted voter, and `!` a removed voter.
 */
function parseMembers(text: string): ConfiguredMember[] {
  return text.split(',').map((word) => {
    const joint = (['promoted', 'demoted', 'removed'] as const).find((change) => word.endsWith(JOINT_MARKS[change]));
    return { replicaId: parseInt(word), learner: word.includes('?'), ...(joint && { joint }) };
  });
}

/** Builds the configuration after `current` from a list of members; see `parseMembers`. */
export function successor(current: Configuration | undefined, text: string): Configuration {
  const members = parseMembers(text.replace(/[()]/g, ''));
  const highestId = Math.max(current?.highestId ?? 0, ...members.map(({ replicaId }) => replicaId));
  return { version: (current?.version ?? 0) + 1, members, highestId };
}

export function formatMessage(message: Message): string {
  const { kind } = message;
  switch (message.kind) {
    case 'pre-vote':
      return `pre-vote ${formatBallot(message.ballot)}`;
    case 'pre-vote-reply': {
      const answer = message.granted ? 'granted' : 'rejected';
      return `pre-vote-reply ${formatBallot(message.ballot)} ${answer} promised=${formatBallot(message.promised)} chosen=${message.chosenThrough}`;
    }
    case 'prepare':
      return `prepare ${formatBallot(message.ballot)} from=${message.firstInstance}${formatReleased(message.released)}`;
    case 'promise': {
      const votes = message.votes.map(
        ({ instance, ballot, value }) => `${instance}: ${formatBallot(ballot)} ${formatValue(value)}`,
      );
      const page = message.page === 0 && message.last ? '' : ` page=${message.page}${message.last ? ' last' : ''}`;
      return `promise ${formatBallot(message.ballot)}${page} votes=(${votes.join(', ')}) chosen=${message.chosenThrough}`;
    }
    case 'nack':
      return `nack ${formatBallot(message.ballot)} promised=${formatBallot(message.promised)}`;
    case 'accept': {
      const { ballot, instance, value, chosenThrough } = message;
      return `accept ${formatBallot(ballot)} ${instance}=${formatValue(value)} chosen=${chosenThrough}`;
    }
    case 'accepted':
      return `accepted ${formatBallot(message.ballot)} ${message.instance} chosen=${message.chosenThrough}`;
    case 'chosen':
    case 'chosen-reply':
      return `${kind} ${formatBallot(message.ballot)} through=${message.chosenThrough}`;
    case 'confirm':
    case 'confirmed': {
      const hold = message.kind === 'confirm' ? message.holdUs : message.leaseGranted && 'yes';
      return `${kind} ${formatBallot(message.ballot)} round=${message.round}${hold === undefined ? '' : ` hold=${hold}`}`;
    }
    case 'take-over':
      return `take-over ${formatBallot(message.ballot)}${message.round === undefined ? '' : ` released=${message.round}`}`;
    case 'catch-up':
      return `catch-up from=${message.firstInstance}`;
    case 'catch-up-reply': {
      const entries = message.entries.map(({ instance, value }) => `${instance}=${formatValue(value)}`);
      return `catch-up-reply (${entries.join(', ')}) chosen=${message.chosenThrough}`;
    }
    case 'needs-snapshot':
      return `needs-snapshot truncated=${message.truncatedThrough}`;
  }
}

function formatReleased(released: ReleasedLeases | undefined): string {
  return released === undefined ? '' : ` released=${formatBallot(released.ballot)}/${released.round}`;
}

export function formatRecord(record: ReplicaRecord): string {
  switch (record.kind) {
    case 'promised':
      return `promised ${formatBallot(record.ballot)}`;
    case 'voted':
      return `voted ${formatBallot(record.ballot)} ${record.instance}=${formatValue(record.value)}`;
    case 'learned':
      return `learned ${record.instance}=${formatValue(record.value)}`;
    case 'lease-granted':
      return `lease-granted hold=${record.holdUs}`;
    case 'truncated':
      return `truncated through=${record.through}`;
    case 'copied-vote':
      return `copied-vote ${formatBallot(record.ballot)} ${record.instance}=${formatValue(record.value)}`;
  }
}

/** Formats messages for a trace. A message to several members appears as one line. */
function formatEnvelopes(who: string, envelopes: readonly Envelope[]): string[] {
  const recipients = new Map<string, string[]>();
  for (const { to, message } of envelopes) {
    const text = formatMessage(message);
    recipients.set(text, [...(recipients.get(text) ?? []), `r${to}`]);
  }
  return [...recipients].map(([text, to]) => `${`${who} -> ${to.join(' ')}`.padEnd(16)}${text}`);
}

/**
 * Formats the effects of a step for a trace, in the order in which the host must carry out the effects.
 * @param nameOf returns the name of the request with a given token
 */
export function formatEffects(who: string, effects: Effects, nameOf: (token: number) => string): string[] {
  const line = (verb: string, text: string): string => `${`${who} ${verb}`.padEnd(16)}${text}`;
  return [
    ...formatEnvelopes(who, effects.sendNow),
    ...effects.persist.map((record) => line('persist', formatRecord(record))),
    ...formatEnvelopes(who, effects.send),
    ...effects.chosen.map((delivery) => line('chosen', formatDelivery(delivery))),
    ...effects.settled.map((settled) => {
      const where = 'instance' in settled ? ` ${settled.instance}` : '';
      const until =
        'leasedUntilUs' in settled && settled.leasedUntilUs !== undefined ? ` until=${settled.leasedUntilUs}` : '';
      return line('settled', `${nameOf(settled.token)} ${settled.outcome}${where}${until}`);
    }),
    ...effects.needsSnapshot.map((from) => line('needs', `snapshot from r${from}`)),
    ...effects.reached.map((name) => line('reached', name)),
  ];
}
