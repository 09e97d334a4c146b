import { compareBallots, type Ballot, type Instance } from './ballot';
import { deliveryOf } from './delivery';
import type { Delivery } from './effects';
import type { Value, Vote } from './messages';
import type { ReplicaRecord } from './records';

/** Log entry read from a group's last surviving disk during disaster recovery. */
export interface SurvivingEntry extends Delivery {
  /** Whether the entry is certainly chosen. Otherwise it is only the latest vote of this replica, and the group may have chosen another value. */
  readonly learned: boolean;
}

/**
 * Recovers log entries from a group's last surviving disk. Returns the unapplied entries, up to the first gap.
 * Source: Lamport, "Paxos Made Simple", §2.2 and §3. Differs from the paper: uses the votes of one replica, not of a majority.
 *
 * Use only if a majority of the replicas is permanently lost: the recovered values may differ from the chosen ones.
 * @param records log records in their original order
 * @param store the store's last applied instance and highest applied ballot
 */
export function survivingEntries(
  records: Iterable<ReplicaRecord>,
  store: { readonly appliedThrough: Instance; readonly term: Ballot },
): SurvivingEntry[] {
  const learned = new Map<Instance, Value>();
  const votes = new Map<Instance, Vote>();
  for (const record of records) {
    if (record.kind === 'learned') learned.set(record.instance, record.value);
    else if (record.kind === 'voted' || record.kind === 'copied-vote') holdLatest(votes, record);
  }
  const entries: SurvivingEntry[] = [];
  let { term } = store;
  for (let instance = store.appliedThrough + 1; ; instance++) {
    const value = learned.get(instance) ?? votes.get(instance)?.value;
    if (value === undefined) return entries;
    const delivery = deliveryOf({ instance, value }, term);
    ({ term } = delivery);
    entries.push({ ...delivery, learned: learned.has(instance) });
  }
}

function holdLatest(votes: Map<Instance, Vote>, { instance, ballot, value }: Vote): void {
  const held = votes.get(instance);
  if (held === undefined || compareBallots(ballot, held.ballot) >= 0) votes.set(instance, { instance, ballot, value });
}
