import { beganBefore, beginTsOf, outcomeOf, type ShardId, type Timestamp, txnName } from '@synod/two-phase-commit';
import { earlier, later } from '../../state/rows/timestamps';
import type { Commit, Committed, ShardCopy } from './shard-copy';

/** Maximum number of torn transactions to name in a report. */
const NAMED_MAX = 100;

export type Copies = ReadonlyMap<ShardId, ShardCopy>;

/** Committed transaction that some copies contain and others lack, or may lack. */
export interface TornTransaction {
  readonly name: string;
  readonly commitTs: Timestamp;
  readonly missingOn: readonly ShardId[];
  /** False if the decision record does not name the participants, so that `missingOn` may have had no part in the transaction. */
  readonly isProven: boolean;
}

/** Differences in age between the copies of the shards that can make a transaction appear in part. */
export interface Tears {
  /** Some of the torn transactions. */
  readonly named: readonly TornTransaction[];
  /** Lowest commit timestamp of a torn transaction; undefined if none is known. */
  readonly firstTornTs: Timestamp | undefined;
  /** Shards whose copies are so old that other shards have dropped the records of transactions that the copies may lack. */
  readonly outdated: readonly ShardId[];
  /** Timestamp above which a torn transaction may have left no record. Undefined if no copy is outdated. */
  readonly blindAfterTs: Timestamp | undefined;
  /** Shards whose copies certainly lack log entries. */
  readonly behind: ReadonlySet<ShardId>;
}

/** Compares the records of all recent commits with the copies of their participants. Shards without a copy are ignored. */
export async function findTears(copies: Copies, orderedShard?: ShardId): Promise<Tears> {
  const blind = blindSpots(copies);
  // A shard that was just founded lies below the horizon without lacking anything.
  for (const { shard, log } of copies.values())
    if (shard >= (orderedShard ?? Infinity) && log.hasQuorum) blind.delete(shard);
  // A child has inherited writes without their records. If its parent's copy is from before the split, it may lack their other halves.
  for (const { shard, machine } of copies.values()) {
    const parent = copies.get(machine.ownership.owner?.origin?.parent ?? -1);
    if (parent === undefined || parent.certainChildren.includes(shard)) continue;
    blind.set(parent.shard, earlier(parent.completeThroughTs, blind.get(parent.shard) ?? parent.completeThroughTs));
  }
  const behind = new Set(blind.keys());
  const named = new Map<string, TornTransaction>();
  let firstTornTs: Timestamp | undefined;
  const safeTs = [...copies.values()].map(({ completeThroughTs }) => completeThroughTs).reduce(earlier);
  for (const copy of copies.values()) {
    for await (const commit of copy.commitsAfter(safeTs)) {
      const torn = judge(commit, copy, copies);
      if (torn === undefined) continue;
      firstTornTs = earlier(firstTornTs ?? torn.commitTs, torn.commitTs);
      if (torn.isProven) for (const shard of torn.missingOn) behind.add(shard);
      if (named.size < NAMED_MAX) named.set(torn.name, torn);
    }
  }
  const blindAfterTs = blind.size === 0 ? undefined : [...blind.values()].reduce(earlier);
  return { named: [...named.values()], firstTornTs, outdated: [...blind.keys()], blindAfterTs, behind };
}

/**
 * Ends the transactions in doubt. Commits those that the anchor has committed. If the anchor's copy is lost or older than the decision, an
 * outcome at another participant counts too. The intents of all others stay invisible.
 * @returns the numbers of transactions
 */
export async function resolveInDoubt(copies: Copies): Promise<{ committed: number; aborted: number }> {
  const [committed, aborted] = [new Set<string>(), new Set<string>()];
  for (const copy of copies.values()) {
    for (const { lock } of [...copy.machine.locks.all()]) {
      const decision = knownCommit(lock.txn, copies);
      const commits = decision?.attempt === lock.attempt;
      (commits ? committed : aborted).add(`${txnName(lock.txn)}/${lock.attempt}`);
      if (commits) await copy.commit(lock.txn, decision);
    }
  }
  return { committed: committed.size, aborted: aborted.size };
}

function knownCommit(txn: Commit['txn'], copies: Copies): Committed | undefined {
  for (const copy of [copies.get(txn.anchor), ...copies.values()]) {
    const outcome = copy?.outcomeOf(txn);
    if (outcome?.state === 'committed') return outcome;
  }
  return undefined;
}

/** Checks a commit that `witness` has recorded. Returns undefined if the copies of all its participants contain it. */
function judge(commit: Commit, witness: ShardCopy, copies: Copies): TornTransaction | undefined {
  const { txn, decision } = commit;
  const torn = (lacking: readonly ShardCopy[], isProven: boolean): TornTransaction | undefined =>
    lacking.length === 0
      ? undefined
      : { name: txnName(txn), commitTs: decision.commitTs, missingOn: lacking.map(({ shard }) => shard), isProven };
  const anchor = copies.get(txn.anchor);
  // A participant's record needs only the anchor's record, which is judged too and knows more.
  const participants = anchor === undefined || anchor === witness ? commit.participants : [txn.anchor];
  if (participants !== undefined) {
    const given = participants.flatMap((shard) => copies.get(shard) ?? []);
    return torn(
      given.filter((copy) => !copy.contains(commit)),
      true,
    );
  }
  const mayLack = (copy: ShardCopy): boolean => !copy.log.hasQuorum && decision.commitTs > copy.completeThroughTs;
  // A commit that rests on one replica's vote may never have been chosen. A participant then knows another outcome.
  const denies = (copy: ShardCopy): boolean => {
    const outcome = mayLack(witness) ? copy.outcomeOf(txn) : undefined;
    return outcome !== undefined && outcomeOf(decision.attempt, outcome) !== 'undecided';
  };
  return torn(
    [...copies.values()].filter((copy) => (mayLack(copy) || denies(copy)) && !copy.contains(commit)),
    false,
  );
}

/**
 * Returns the outdated shards, each with the timestamp above which its copy may lack a transaction that no record mentions any more.
 * A horizon proves that every shard has logged that safe point and has released all older locks (invariant `horizon-respects-locks`).
 */
function blindSpots(copies: Copies): Map<ShardId, Timestamp> {
  const { horizon, cutoverTs } = [...copies.values()]
    .map(({ machine }) => machine.limits)
    .reduce((a, b) => (a.horizon >= b.horizon ? a : b));
  const spots = new Map<ShardId, Timestamp>();
  for (const copy of copies.values()) {
    const bounds = [...copy.machine.locks.all()]
      .filter(({ lock }) => beganBefore(lock.txn, horizon, cutoverTs))
      .filter(({ lock }) => copies.get(lock.txn.anchor)?.outcomeOf(lock.txn) === undefined)
      // The timestamp in an alias lies ahead of the transaction's begin.
      .map(({ lock }) => later(lock.prepTs, earlier(beginTsOf(lock.txn) ?? 0n, lock.priority)));
    if (copy.certainSafePoint < horizon) bounds.push(copy.completeThroughTs);
    if (bounds.length > 0) spots.set(copy.shard, bounds.reduce(earlier));
  }
  return spots;
}
