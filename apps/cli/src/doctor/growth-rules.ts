import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { type CountedQueue, type Facts, type Finding, type NodeFacts, warning } from './facts';
import { COUNTED_QUEUES_MAX } from './queue-facts';
import { totalOf } from './samples';

const DAY_MS = 86_400_000;
/** Size from which a history is reported: a part of the quota, or that part of the default quota if it is less. */
const HISTORY = { quotaPart: 0.25, bytes: 512 * 2 ** 20 };
/** Number of revisions that a client which compacts regularly, such as Kubernetes, does not leave behind. */
const REVISIONS_KEPT_MAX = 1_000_000;
/** Number of forgotten messages that is reported: a hundredth of what the dispatchers of a node can hold. */
const MESSAGES_MIN = 10_000;
const NAMED_QUEUES_MAX = 3;

/** Rules about data that grows with the age of a cluster, and that only its owner may remove. */
export const GROWTH_RULES: readonly ((facts: Facts) => Finding | undefined)[] = [
  history,
  deadLetters,
  backlogs,
  manyQueues,
];

function history({ nodes }: Facts): Finding | undefined {
  const [found] = nodes.flatMap((node) => unboundedHistoryOf(node) ?? []);
  if (found === undefined) return undefined;
  return warning(
    'history-grows',
    `The coordination store takes ${sizeText(found.bytes)} with ${countText(found.revisions, 'revision')}, and keeps every further change of a key or lock.`,
    `The settings turn compaction off: --auto-compaction-retention is 0, or there is no quota. If no client needs older revisions, restart each member, or "${SYNOD} up", with SYNOD_AUTO_COMPACTION_RETENTION=1h in its environment. See "What grows" in docs/operate/usage.md.`,
  );
}

function unboundedHistoryOf({ settings, metrics }: NodeFacts): { bytes: number; revisions: number } | undefined {
  const compacted = totalOf(metrics, 'etcd_debugging_mvcc_compact_revision');
  if (compacted === undefined || settings === undefined || settings['retention'] !== undefined) return undefined;
  const bytes = totalOf(metrics, 'synod_store_in_use_bytes') ?? 0;
  const quotaBytes = totalOf(metrics, 'synod_store_quota_bytes') || Infinity;
  const revisions = (totalOf(metrics, 'synod_coordination_revision') ?? 0) - Math.max(0, compacted);
  const isLarge = bytes >= Math.min(HISTORY.bytes, HISTORY.quotaPart * quotaBytes);
  const isCompactedByClient = revisions <= Math.min(compacted, REVISIONS_KEPT_MAX);
  return isLarge && !isCompactedByClient ? { bytes, revisions } : undefined;
}

function deadLetters({ queues }: Facts): Finding | undefined {
  const pile = pileOf(
    queues?.filled.filter(({ deadLetterTtlMs }) => deadLetterTtlMs === undefined),
    'dead',
  );
  if (pile === undefined) return undefined;
  return warning(
    'dead-letters',
    `Dead letters pile up, and never expire: ${pile}.`,
    `Read their errors with "${SYNOD} queue peek QUEUE --state dead". Then retry or purge them, or run "${SYNOD} queue configure QUEUE --dead-letter-ttl 30d".`,
  );
}

function backlogs({ queues }: Facts): Finding | undefined {
  const pile = pileOf(
    queues?.filled.filter(({ lagMs }) => lagMs > DAY_MS),
    'waiting',
  );
  if (pile === undefined) return undefined;
  return warning(
    'queue-backlog',
    `Messages pile up, and the oldest have been due for over a day: ${pile}.`,
    `Start workers, or resume the queue. If it is no longer needed, stop its producers and schedules, and run "${SYNOD} queue purge QUEUE --all".`,
  );
}

/** Names the queues with the most messages in a state. Returns undefined if all together have few. */
function pileOf(queues: readonly CountedQueue[] | undefined, state: 'waiting' | 'dead'): string | undefined {
  const largest = (queues ?? []).filter((queue) => queue[state] > 0).sort((a, b) => b[state] - a[state]);
  if (largest.reduce((sum, queue) => sum + queue[state], 0) < MESSAGES_MIN) return undefined;
  const named = largest.slice(0, NAMED_QUEUES_MAX).map((queue) => `${queue[state]} in ${JSON.stringify(queue.name)}`);
  const otherCount = largest.length - named.length;
  return named.join(', ') + (otherCount === 0 ? '' : `, and more in ${countText(otherCount, 'other queue')}`);
}

function manyQueues({ queues }: Facts): Finding | undefined {
  if (queues === undefined || queues.count <= COUNTED_QUEUES_MAX) return undefined;
  return warning(
    'many-queues',
    `The store has ${queues.count} queues. Even an empty one stays in lists and metrics, and the doctor counts the messages of at most ${COUNTED_QUEUES_MAX}.`,
    `Remove those that are no longer needed with "${SYNOD} queue purge QUEUE --all", and their settings with "${SYNOD} queue configure". Use limitKey or group instead of a queue for each tenant.`,
  );
}
