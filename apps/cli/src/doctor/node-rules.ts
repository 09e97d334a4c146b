import { amountsToOverload, OVERLOAD_BEGINS, OVERLOAD_ENDS } from '@synod/runtime';
import type { LogLine } from '@synod/sdk';
import { memberEffect, storageEffect } from '../store/full-disks';
import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { callerText, dominantCallerText } from './caller-rules';
import { type Facts, type Finding, type NodeFacts, problem, warning } from './facts';
import { totalOf } from './samples';

/** Warning threshold for free disk space, as a multiple of the node's disk reserve. */
const RESERVES_MIN = 4;
/** Warning threshold for the used fraction of a member's quota. */
const QUOTA_PART_MAX = 0.8;
/** Name of the histogram of write-ahead log sync times, and the threshold for a slow sync. A slow sync outlasts a heartbeat interval. */
const SYNCS = { name: 'synod_wal_sync_seconds', slowSeconds: 0.1 };
/** Warning thresholds for slow syncs. Their fraction of all syncs must exceed `partMax`, and their number must reach `countMin`. */
const SLOW_SYNCS = { partMax: 0.01, countMin: 10 };
/** Age up to which an error in a log is reported. */
const RECENT_MINUTES = 15;

/** Rules about one node. Each returns undefined if it finds nothing. */
export const NODE_RULES: readonly ((node: NodeFacts, facts: Facts) => Finding | undefined)[] = [
  down,
  notReady,
  corruption,
  diskSpace,
  quota,
  slowSyncs,
  overload,
  connections,
  overdueTransactions,
  recentErrors,
];

function down({ service, nodeId, address, down, logFile }: NodeFacts, { coordination }: Facts): Finding | undefined {
  if (down === undefined) return undefined;
  // A process prints the reason for its end as its last line, apart from a stack trace.
  const lastWords = logFile?.lines.slice(-3).find((line) => line.startsWith('error: '));
  // One finding covers a stopped cluster.
  if (coordination.state === 'unreachable' && lastWords === undefined) return undefined;
  const what = `${nodeId} does not answer${address === undefined ? '' : ` at ${address}`}: ${down}.`;
  // The doctor knows no client address of such a member, and a firewall may hide its peer port.
  const start =
    service === 'consensus' && address === undefined
      ? 'Read its log. If it has stopped, start it. If it runs, check its link to the consensus leader.'
      : `Read ${logFile?.path ?? 'its log'}, and start the node if it has stopped. If it runs, check the firewall and the network of its machine.`;
  const replace = { consensus: 'Members', 'storage-shard': 'Replace a node' }[service as string];
  return problem(
    'node-down',
    lastWords === undefined ? what : `${what} It ended with "${lastWords}".`,
    replace === undefined ? start : `${start} If its disk is lost, see "${replace}" in docs/operate/nodes.md.`,
  );
}

function notReady({ nodeId, notReady, full, answersPeers }: NodeFacts, { coordination }: Facts): Finding | undefined {
  // Without a majority no node can work.
  if (notReady === undefined || coordination.state !== 'available') return undefined;
  // The finding about the disk has the better advice.
  if (full === true) return undefined;
  return problem(
    'node-not-ready',
    `${nodeId} runs, but is not ready: ${notReady}.`,
    answersPeers === true
      ? 'Read its log. A member that waits for room on a full disk looks like one that is cut off from the others.'
      : 'If the node has just started, wait. Otherwise read its log, and check that it reaches the other nodes.',
  );
}

function corruption({ nodeId, metrics }: NodeFacts, { coordination }: Facts): Finding | undefined {
  const registration =
    coordination.state === 'available' && coordination.store.running.find((each) => each.nodeId === nodeId);
  if (totalOf(metrics, 'synod_harm_found') === 1 || (registration && registration.corrupt === true)) {
    const advice =
      'The node repairs itself once the others can do without it; its log names any obstacle. Check the disk.';
    return problem('corruption', `${nodeId} has found corruption in its data folder.`, advice);
  }
  if ((totalOf(metrics, 'synod_harmed_folders') ?? 0) === 0) return undefined;
  const advice =
    'Check the disk, then remove the folders harmed-N from the data folder. The node refuses a third repair.';
  return warning('quarantine', `${nodeId} has repaired a corrupt data folder.`, advice);
}

function diskSpace(node: NodeFacts, facts: Facts): Finding | undefined {
  const { service, nodeId, metrics, settings } = node;
  const advice = `Enlarge the disk, delete keys${service === 'storage-shard' ? `, or add a storage node. "${SYNOD} usage" shows what takes the room` : ' and compact'}.`;
  const effect = effectOfFullDisk(node, facts);
  if (effect !== undefined) {
    const cure = `Free space on its disk, or enlarge it; the node then catches up by itself. Deleting keys helps only while new data is refused. See "A full disk" in docs/operate/sizing.md.`;
    return problem('disk-full', `The disk of ${nodeId} is full, so ${effect}.`, cure);
  }
  const [freeBytes, reserveBytes] = [
    totalOf(metrics, 'synod_filesystem_free_bytes'),
    Number(settings?.['diskReserveBytes']),
  ];
  if (freeBytes === undefined || !(freeBytes < RESERVES_MIN * reserveBytes)) return undefined;
  const what = `The disk of ${nodeId} has ${sizeText(freeBytes)} left. Below ${sizeText(reserveBytes)}, it takes no new data.`;
  return warning('disk-nearly-full', what, advice);
}

/** Returns undefined unless the node's disk is full. */
function effectOfFullDisk({ service, nodeId, full }: NodeFacts, { coordination, nodes }: Facts): string | undefined {
  if (coordination.state !== 'available') return undefined;
  const { store } = coordination;
  if (service === 'storage-shard')
    return store.running.some((each) => each.nodeId === nodeId && each.full === true)
      ? storageEffect(store, nodeId)
      : undefined;
  const members = nodes.filter((each) => each.service === 'consensus');
  return full === true ? memberEffect(members.map((each) => each.down === undefined && each.full !== true)) : undefined;
}

function quota({ nodeId, metrics }: NodeFacts): Finding | undefined {
  const [used = 0, limit = 0] = ['in_use', 'quota'].map((name) => totalOf(metrics, `synod_store_${name}_bytes`));
  if (limit === 0 || used <= QUOTA_PART_MAX * limit) return undefined;
  return warning(
    'quota-nearly-used',
    `${nodeId} uses ${sizeText(used)} of its quota of ${sizeText(limit)}.`,
    'Delete keys, or raise --quota-backend-bytes. If --auto-compaction-retention is set, shorten it or leave it out.',
  );
}

function slowSyncs({ nodeId, metrics }: NodeFacts, facts: Facts): Finding | undefined {
  const all = totalOf(metrics, `${SYNCS.name}_count`) ?? 0;
  const slow = all - (totalOf(metrics, `${SYNCS.name}_bucket`, `le="${SYNCS.slowSeconds}"`) ?? all);
  if (slow < SLOW_SYNCS.countMin || slow <= SLOW_SYNCS.partMax * all) return undefined;
  // A busy process notices the end of a sync late, so the disk may be innocent.
  const caller = dominantCallerText(facts);
  return warning(
    'slow-syncs',
    `Since ${nodeId} started, ${slow} of ${all} syncs of its log took more than ${SYNCS.slowSeconds * 1_000} ms.`,
    caller === undefined
      ? 'Writes wait for these syncs. Give the node a faster disk, or move other load off the machine.'
      : `Load also delays syncs, so look at it before the disk. ${caller}`,
  );
}

function overload(
  { service, nodeId, metrics, log = [], clockAheadMs = 0 }: NodeFacts,
  facts: Facts,
): Finding | undefined {
  // Without a majority, requests wait until a node refuses further ones. No client is to blame for that.
  if (facts.coordination.state === 'no-majority') return undefined;
  const advice =
    'Make that client start fewer calls at once, or add nodes. See "Overload" in docs/operate/diagnose.md.';
  if (totalOf(metrics, 'synod_overloaded') === 1) {
    const began = log.findLast(({ message }) => message === OVERLOAD_BEGINS);
    const caller = service === 'storage-shard' ? dominantCallerText(facts) : undefined;
    return problem(
      'overloaded',
      `${nodeId} is overloaded.${causeIn(began)}`,
      caller === undefined ? advice : `${caller} ${advice}`,
    );
  }
  const ended = log.findLast(
    ({ message, fields }) =>
      message === OVERLOAD_ENDS &&
      amountsToOverload({ refused: Number(fields['refused']), durationMs: Number(fields['durationMs']) }),
  );
  if (ended === undefined || ended.timeMs <= facts.nowMs + clockAheadMs - RECENT_MINUTES * 60_000) return undefined;
  return warning(
    'overloaded',
    `${nodeId} was overloaded in the last ${RECENT_MINUTES} minutes.${causeIn(ended)}`,
    advice,
  );
}

function causeIn(line: LogLine | undefined): string {
  if (line === undefined) return '';
  const { request, client, user = '', application = '' } = line.fields;
  const caller = user === '' && application === '' ? '' : `${callerText({ user, application })} at `;
  return ` It refused mostly ${request} from ${caller}${client}.`;
}

function connections({ nodeId, log = [], clockAheadMs = 0 }: NodeFacts, { nowMs }: Facts): Finding | undefined {
  const last = log.findLast(({ fields }) => fields['kind'] === 'connections');
  if (last === undefined || last.timeMs <= nowMs + clockAheadMs - RECENT_MINUTES * 60_000) return undefined;
  return warning(
    'too-many-connections',
    `${nodeId} has reached its limit of connections in the last ${RECENT_MINUTES} minutes, and closed some from ${last.fields['from']}.`,
    'Look for a program there that connects and never closes, or raise ulimit -n; see "Connections" in docs/operate/diagnose.md.',
  );
}

function overdueTransactions({ nodeId, metrics }: NodeFacts): Finding | undefined {
  // Every commit over several shards is in doubt for a moment, so only overdue transactions count.
  const count = totalOf(metrics, 'synod_transactions_overdue') ?? 0;
  if (count === 0) return undefined;
  return warning(
    'transactions-in-doubt',
    `${nodeId} has ${countText(count, 'transaction')} in doubt for seconds. Their keys stay locked.`,
    `After the crash of a coordinator, this ends within seconds. If it stays, find the shard without a leader: "${SYNOD} shards".`,
  );
}

function recentErrors({ nodeId, log = [], clockAheadMs = 0 }: NodeFacts, { nowMs }: Facts): Finding | undefined {
  const sinceMs = nowMs + clockAheadMs - RECENT_MINUTES * 60_000;
  const errors = log.filter(({ level, timeMs }) => level === 'error' && timeMs > sinceMs);
  const last = errors.at(-1);
  if (last === undefined) return undefined;
  return warning(
    'recent-errors',
    `${nodeId} has logged ${countText(errors.length, 'error')} in the last ${RECENT_MINUTES} minutes. The last is "${last.message}".`,
    'Read its log; --report saves the recent lines.',
  );
}
