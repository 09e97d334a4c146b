import {
  cutRulesOf,
  delayedShards,
  hasSpareNodes,
  outlineShards,
  Roster,
  type ShardReport,
  type ShardState,
  type SpannedState,
  splitLimitsOf,
  votersOf,
} from '@synod/metadata';
import { sizeText } from '../../units';

/** Split that is ordered, and has not ended. */
export interface SplitSummary {
  readonly parent: number;
  readonly child: number;
  readonly copiedBytes: number;
  /** Condition that holds splits up. A split that is far enough may end in spite of it; only its shard knows. */
  readonly obstacle: string | null;
}

export function splitsOf(store: SpannedState): SplitSummary[] {
  const roster = new Roster(store);
  const reportOf = (shard: number): ShardReport => (store.shards[shard] as ShardState).report;
  return store.descriptors.flatMap(({ shard: child, parent, pending }) => {
    if (pending !== true || parent === undefined) return [];
    const obstacle = store.settings.paused ? 'moves are paused' : obstacleOf(reportOf(parent), reportOf(child), roster);
    return { parent, child, copiedBytes: reportOf(child).bytes, obstacle };
  });
}

export function splitText({ parent, child, copiedBytes, obstacle }: SplitSummary): string {
  const text = `shard ${parent} is splitting: ${sizeText(copiedBytes)} copied to shard ${child}`;
  return obstacle === null ? text : `${text}; held up because ${obstacle}`;
}

/** Says why shards above the split size do not split yet; undefined if no default delays a split. */
export function delayText(store: SpannedState): string | undefined {
  const { settings } = store;
  const limits = splitLimitsOf(store);
  const { wholeBytes } = cutRulesOf(settings, limits, 0);
  const outlines = outlineShards(store);
  const delayed = delayedShards(store).filter(
    (shard) => settings.autoSplits === true || outlines[shard]?.slots === undefined,
  );
  if (delayed.length === 0) return undefined;
  const reason = hasSpareNodes(settings)
    ? 'shards split in turns'
    : `every node holds every shard, so a collection or a hashed shard stays whole up to ${sizeText(wholeBytes)}`;
  const subject = delayed.length === 1 ? `shard ${delayed[0]} is` : `shards ${delayed.join(', ')} are`;
  return `${subject} larger than ${sizeText(limits.splitBytes)}, which is no fault: ${reason}`;
}

function obstacleOf(parent: ShardReport, child: ShardReport, roster: Roster): string | null {
  if (parent.dispute !== undefined) return 'rows are disputed';
  const needed = [parent, ...(roster.hasMajority(votersOf(child)) ? [] : [child])].flatMap(votersOf);
  const down = needed.find((voter) => !roster.isUp(voter));
  if (down !== undefined) return `the replica on ${down.nodeId} does not run`;
  const full = child.members.find((member) => roster.isFull(member));
  return full === undefined ? null : `the disk of ${full.nodeId} is full`;
}
