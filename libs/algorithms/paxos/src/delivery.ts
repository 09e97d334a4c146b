import type { Ballot } from './ballot';
import { changeIn } from './configuration';
import type { Delivery } from './effects';
import { fencingBallotOf, isDeposed } from './fencing';
import type { ChosenEntry } from './messages';

const NO_COMMANDS: readonly never[] = Object.freeze([]);

/**
 * Prepares a chosen log entry for delivery. Drops the entry's commands if a deposed leader proposed them (invariant
 * `deposed-values-change-nothing`). The proposer counts as deposed if the ballot that first proposed the entry (its fencing ballot) is
 * below `term`.
 * @param term highest fencing ballot of all earlier entries
 */
export function deliveryOf({ instance, value }: ChosenEntry, term: Ballot): Delivery {
  const ballot = fencingBallotOf(value);
  if (isDeposed(ballot, term)) return { instance, value, commands: NO_COMMANDS, term };
  const commands = changeIn(value) !== undefined ? NO_COMMANDS : value.slice(ballot === undefined ? 0 : 1);
  return { instance, value, commands, term: ballot ?? term };
}
