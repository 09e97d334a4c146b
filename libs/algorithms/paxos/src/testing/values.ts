import type { Ballot } from '../ballot';
import type { Value } from '../messages';

/** Returns a Paxos value whose only command is the given text. */
export function value(text: string): Value {
  return [Buffer.from(text)];
}

/** Parses a ballot: `ballot('4.2')` is the ballot of replica 2 in round 4. */
export function ballot(text: string): Ballot {
  const [round = 0, replica = 0] = text.split('.').map(Number);
  return { round, replica };
}
