import {
  cutRulesOf,
  outlineShards,
  Roster,
  type ShardOutline,
  type SpannedState,
  splitLimitsOf,
} from '@synod/metadata';
import { splitsOf } from '../store/splits/split-progress';
import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { type Finding, warning } from './facts';

/** Number of shards that one finding names. */
const NAMED_MAX = 32;

/** Recommends splits of hashed shards. Ordered shards split by themselves, and with `--shards auto` all do. */
export function dueSplits(store: SpannedState): Finding[] {
  const { settings } = store;
  const limits = splitLimitsOf(store);
  const { splitLoad } = limits;
  const { wholeBytes } = cutRulesOf(settings, limits, 0);
  const hashed = outlineShards(store).filter(({ slots }) => slots !== undefined);
  const splitting = new Set(splitsOf(store).flatMap(({ parent, child }) => [parent, child]));
  const divisible = hashed.filter((each) => widthOf(each) > 1 && !splitting.has(each.shard));
  if (settings.autoSplits === true) {
    // A reported size includes old versions, hence the margin. A shard that may still wait for other splits is not overdue.
    const waitsUpToBytes = cutRulesOf(settings, limits, Infinity).wholeBytes;
    return overdueSplits(divisible, Math.max(2 * wholeBytes, waitsUpToBytes));
  }
  const large = divisible.filter(({ report }) => report.bytes > wholeBytes);
  const busy = divisible.filter(({ report }) => (report.load ?? 0) > splitLoad);
  const roster = new Roster(store);
  const leaderCount = store.nodes.filter(
    (node) => roster.canReceive(node) && (settings.leaderZone ?? node.zone) === node.zone,
  ).length;
  // Nodes that are needed for the replicas of a single shard are not spare.
  const lacking = leaderCount > settings.replicas ? Math.max(0, leaderCount - hashed.length) : 0;
  const widest = divisible.toSorted((a, b) => widthOf(b) - widthOf(a)).slice(0, lacking);
  const part = ({ length }: readonly unknown[]): string => `${length} of ${hashed.length} hashed shards`;
  return [
    ...recommend(
      large,
      `${part(large)} are larger than ${sizeText(wholeBytes)}, so their moves and repairs take long.`,
    ),
    ...recommend(
      busy,
      `${part(busy)} serve over ${splitLoad} operations a second. A split helps unless one key or hash tag has the load.`,
    ),
    ...recommend(
      widest,
      `${leaderCount} storage nodes could lead, but the store has only ${countText(hashed.length, 'hashed shard')}.`,
    ),
  ];
}

export function heldSplits(store: SpannedState): Finding[] {
  const splits = splitsOf(store);
  return [...new Set(splits.flatMap(({ obstacle }) => obstacle ?? []))].map((obstacle) => {
    const count = splits.filter((split) => split.obstacle === obstacle).length;
    return warning(
      'split-held-up',
      `${countText(count, 'split')} cannot go on, because ${obstacle}.`,
      `A split continues by itself when the cause is gone. "${SYNOD} shards" shows the progress.`,
    );
  });
}

/** Warns of shards that should have split by themselves. */
function overdueSplits(shards: readonly ShardOutline[], overdueBytes: number): Finding[] {
  const numbers = shards.filter(({ report }) => report.bytes > overdueBytes).map(({ shard }) => shard);
  if (numbers.length === 0) return [];
  return [
    warning(
      'split-due',
      `${countText(numbers.length, 'hashed shard')} grew to over ${sizeText(overdueBytes)} without a split: ${numbers.slice(0, NAMED_MAX).join(', ')}.`,
      'No split divides one hash tag or one queue, so spread such data over several. Paused moves, a full disk or many old versions can also be the cause.',
    ),
  ];
}

function recommend(shards: readonly ShardOutline[], what: string): Finding[] {
  if (shards.length === 0) return [];
  const numbers = shards.slice(0, NAMED_MAX).map(({ shard }) => shard);
  const advice = `Run "${SYNOD} shards split ${numbers.join(' ')}".`;
  return [warning('split-due', what, advice)];
}

function widthOf({ slots: [first, end] = [0, 0] }: ShardOutline): number {
  return end - first;
}
