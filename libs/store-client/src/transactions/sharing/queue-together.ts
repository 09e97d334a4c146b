import type { Footprint } from '@synod/messages';
import type { Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { SharedParts } from '../parts';
import type { TimeUse } from '../time-use';
import { type TransactionClaims, unlessBug } from '../transaction-claims';
import { isSmall } from './joint-footprint';
import { Member } from './member';
import { FUNCTIONS_US, SharedCommit } from './shared-commit';

const MEMBERS_MAX = 256;
/** Time for which the keys of a shared commit stay popular. It must outlast the commit, and the first runs of the next transactions. */
const POPULAR = { us: 250_000, roundTrips: 32 };

/** Transaction that has met a conflict. */
interface Waiting {
  readonly priority: Timestamp;
  readonly claims: TransactionClaims;
  readonly time: TimeUse;
  readonly last: Footprint;
}

/** Reports whether a transaction is small and quick enough for others to wait for it. */
export function suitsSharing(last: Footprint, time: TimeUse): boolean {
  return time.functionUs < FUNCTIONS_US && isSmall(last);
}

/**
 * Waits for a turn at the keys of a transaction. A transaction whose turn begins takes along all that wait for the same keys.
 * @returns membership of a shared commit; undefined if the transaction has the turn to itself
 */
export async function queueTogether(
  parts: SharedParts,
  { priority, claims, time, last }: Waiting,
): Promise<Member | undefined> {
  const { turns, popular } = parts.traffic;
  const { limit } = time;
  const member = new Member(parts.router.waits, {
    party: partyOf(limit),
    priority,
    claims,
    limit,
    lastReads: last.reads,
  });
  const keys = claims.exclusiveNames();
  const endTurn = await turns
    .take([...keys, ...popular.lanesOf(keys)], priority, claims.leaseUs, limit, member)
    .catch(unlessBug)
    .catch((error: unknown) => {
      member.leave();
      throw error;
    });
  if (member.onLeave !== undefined) return member;
  const isOfParty = (other: Member): boolean => other.candidate.party === member.candidate.party;
  const members = [member, ...turns.gather(member, isOfParty, MEMBERS_MAX - 1)];
  // While the claims are on their way, more transactions arrive. With all popular keys claimed, they can still join.
  const further = endTurn === undefined ? [] : popular.keysOf(popular.lanesOf(keys));
  if (members.length === 1 && further.length === 0) {
    await claims.queue(endTurn);
    return undefined;
  }
  const notePopular = (): void =>
    popular.note(
      members.map(({ candidate }) => candidate.claims.exclusiveNames()),
      POPULAR.us + POPULAR.roundTrips * parts.router.roundTripUs(),
    );
  const gatherLate = (claimed: ReadonlySet<string>): Member[] => {
    const isCovered = (other: Member): boolean =>
      isOfParty(other) && other.candidate.claims.exclusiveNames().every((name) => claimed.has(name));
    const late = turns.gather(member, isCovered, MEMBERS_MAX - members.length);
    members.push(...late);
    notePopular();
    return late;
  };
  notePopular();
  void new SharedCommit(parts, members, further).run(gatherLate).finally(endTurn);
  return member;
}

/** A coordinator runs the transactions of many users through one client. The origin of each call names its user. */
function partyOf({ origin }: Call): string {
  return origin ?? '';
}
