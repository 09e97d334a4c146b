import { Roster, type StoreState, votersOf } from '@synod/metadata';
import { countText } from '../units';

/** Returns what the full disk of a storage node means for the cluster, as a clause. */
export function storageEffect(store: StoreState, nodeId: string): string {
  const roster = new Roster(store);
  const groups = store.shards
    .map(({ report }) => votersOf(report))
    .filter((voters) => voters.some((voter) => voter.nodeId === nodeId));
  if (groups.length === 0) return 'it gets no replicas';
  const spare = groups.map((voters) => spareCount(voters.map((voter) => roster.isUp(voter) && !roster.isFull(voter))));
  const refusing = spare.filter((count) => count < 0).length;
  return refusing > 0
    ? `${refusing} of ${store.shards.length} shards refuse new data`
    : absenceText(Math.min(...spare));
}

/**
 * Returns what the full disk of a consensus member means for the cluster, as a clause.
 * @param haveRoom for each voter, whether it runs and has room
 */
export function memberEffect(haveRoom: readonly boolean[]): string {
  const spare = spareCount(haveRoom);
  return spare < 0 ? 'the coordination store refuses new data' : absenceText(spare);
}

/** Returns the number of voters with room beyond a majority. */
function spareCount(haveRoom: readonly boolean[]): number {
  return haveRoom.filter(Boolean).length - (Math.floor(haveRoom.length / 2) + 1);
}

function absenceText(spare: number): string {
  return `the cluster works without it, and survives ${spare === 0 ? 'no further failure' : `only ${countText(spare, 'further failure')}`}`;
}
