import { CONSOLE } from '@synod/certificates';
import {
  disputedShards,
  groupLinks,
  isOnAny,
  Roster,
  uncomparedShards,
  type Service,
  type SpannedState,
  STORE_VERSION,
  type StoreState,
  underReplicated,
  votersOf,
} from '@synod/metadata';
import { offsetText, rightOffsetMs, THIS_MACHINE, WRONG_CLOCK_MS, wrongClocks } from '../store/clocks';
import { alarmText } from '../store/alarms';
import { backupText } from '../store/backups';
import { linksText } from '../store/links';
import { SYNOD } from '../terminal';
import { countText } from '../units';
import { type Facts, type Finding, problem, warning } from './facts';
import { cordons, majoritiesOnOneMachine, sickness } from './machine-rules';
import { totalOf } from './samples';
import { dueSplits, heldSplits } from './split-rules';

const DAY_MS = 86_400_000;
/** Thresholds for a certificate's remaining lifetime, in days. Below them, the doctor reports a warning or a problem. */
const EXPIRY_DAYS = { warning: 30, problem: 7 };
/** Warning threshold for clock skew. It allows for a busy node, whose `Date` header may be a second or two old. */
const SKEW_MS = 3_000;

const RESCUE = `stop the storage nodes and run "${SYNOD} backup save FOLDER --data-dir DIR"; see "Disaster recovery" in docs/operate/repair.md.`;

/** Required services, each with the consequence for clients if none of its nodes is running. */
const NEEDED: readonly (readonly [Service, string])[] = [
  ['txn-coordinator', 'transactions over several shards fail'],
  ['mapreduce-master', 'no job can start or go on'],
  ['mapreduce-worker', 'jobs wait'],
];

/** Rules about the cluster as a whole, the most fundamental first. */
export const CLUSTER_RULES: readonly ((facts: Facts) => Finding[])[] = [
  coordinationService,
  sickness,
  nodesOutOfReach,
  links,
  alarms,
  ofStore(shards),
  ofStore(writes),
  ofStore(majoritiesOnOneMachine),
  ofStore(cordons),
  ofStore(comparisons),
  ofStore(missingServices),
  ofStore(haltedMoves),
  ofStore(heldSplits),
  ofStore(dueSplits),
  followers,
  certificates,
  releases,
  clocks,
  clusterTime,
];

function ofStore(rule: (store: SpannedState, facts: Facts) => Finding[]): (facts: Facts) => Finding[] {
  return (facts) => (facts.coordination.state === 'available' ? rule(facts.coordination.store, facts) : []);
}

function coordinationService({ coordination, nodes }: Facts): Finding[] {
  switch (coordination.state) {
    case 'available':
      return [];
    case 'unreachable':
      return [
        problem(
          'unreachable',
          `No consensus member answers (${coordination.reason}).`,
          `Start the cluster (on this machine: "${SYNOD} up"), or correct --endpoints and --certs-dir. If the disks of the members are lost for good, ${RESCUE}`,
        ),
      ];
    case 'failed':
      return [
        problem(
          'unreadable',
          `The members answer, but the state of the cluster cannot be read (${coordination.reason}).`,
          'Check the user and the credentials. A complete examination needs the role root.',
        ),
      ];
    case 'no-majority': {
      const down = nodes.filter((node) => node.service === 'consensus' && node.down !== undefined);
      const remedy =
        down.length > 0 ? `Start ${down.map(({ nodeId }) => nodeId).join(' and ')}.` : 'Start all members.';
      return [
        problem(
          'no-majority',
          'The consensus members have no majority, so reads, writes and jobs have stopped.',
          `${remedy} If they run, check that they reach each other's peer ports. If their disks are lost, see "Lost quorum" in docs/operate/repair.md. To keep the sharded store in that case, ${RESCUE}`,
        ),
      ];
    }
  }
}

function nodesOutOfReach({ nodes, sickMachines = [] }: Facts): Finding[] {
  const hidden = nodes.filter((node) => node.outOfReach !== undefined && !isOnAny(sickMachines, node));
  const [first] = hidden;
  if (first === undefined) return [];
  return [
    problem(
      'nodes-out-of-reach',
      `This machine cannot reach ${countText(hidden.length, 'running node')}: ${hidden.map(({ nodeId }) => nodeId).join(', ')} (${first.address}: ${first.outOfReach}).`,
      'The cluster itself may be well. Clients on this machine need a consensus member as a relay, which is slower. Behind a forwarded port, add --tunnel or set SYNOD_TUNNEL=1. Otherwise check the firewall and the --host of the nodes.',
    ),
  ];
}

function links({ brokenLinks = [] }: Facts): Finding[] {
  return groupLinks(brokenLinks).map((group) => {
    const where = group.hosts === undefined ? 'the two nodes' : 'the two machines';
    return problem(
      'link-broken',
      `${linksText(group).replace(/^the/, 'The')}.`,
      `Both ends run. Check the firewall, the routes and the name lookup between ${where}, in both directions. Until then, another failure may stop the cluster; see "A broken link" in docs/operate/networks.md.`,
    );
  });
}

function writes(store: StoreState, { unwritable = [], nodes }: Facts): Finding[] {
  // A probe that this machine cannot deliver says nothing about its shard.
  const hidden = new Set(
    nodes
      .filter(({ service, outOfReach }) => service === 'storage-shard' && outOfReach !== undefined)
      .map(({ nodeId }) => nodeId),
  );
  const failed = unwritable.filter(({ shard }) => !hidden.has(store.shards[shard]?.report.leader ?? ''));
  const [first] = failed;
  if (first === undefined) return [];
  return [
    problem(
      'shards-cannot-write',
      `${failed.length} of ${store.shards.length} shards cannot write (${first.reason}).`,
      `A write needs a timestamp from the consensus leader, and the disks of a majority of the replicas. "${SYNOD} shards" names their nodes; check their links and disks, and read their logs.`,
    ),
  ];
}

function alarms({ coordination }: Facts): Finding[] {
  return (coordination.state === 'available' ? coordination.alarms : []).map((alarm) => {
    switch (alarm.type) {
      case 'NOSPACE':
        return problem(
          'alarm',
          `The ${alarmText(alarm)}, so the coordination store refuses new data.`,
          'Free disk space, or delete keys and compact; see "Space" in docs/operate/repair.md.',
        );
      case 'CORRUPT':
        return problem(
          'alarm',
          `The ${alarmText(alarm)}, so the coordination store refuses all changes.`,
          'A member repairs itself within a minute. Otherwise see "Alarms" in docs/operate/repair.md.',
        );
      default:
        return problem('alarm', `The ${alarmText(alarm)}.`, 'Run "etcdctl alarm disarm".');
    }
  });
}

function shards(registered: StoreState, { nodes }: Facts): Finding[] {
  // The registration of a node outlasts the node by some seconds.
  const isDown = ({ service, nodeId }: StoreState['running'][number]): boolean =>
    nodes.some((node) => node.service === service && node.nodeId === nodeId && node.down !== undefined);
  const store = { ...registered, running: registered.running.filter((node) => !isDown(node)) };
  if (store.shards.length === 0) {
    // Without any storage node, the members serve in place of etcd.
    if (store.running.length === 0) return [];
    const what = `The store has no shards yet. It has ${countText(store.running.length, 'storage node')}.`;
    return [problem('no-shards', what, 'Start as many storage nodes as --founding-storage-nodes of the members says.')];
  }
  const roster = new Roster(store);
  const lost = store.shards
    .filter(({ report }) => !roster.hasMajority(votersOf(report)))
    .map(({ report }) => report.shard);
  const thin = underReplicated(store).filter((shard) => !lost.includes(shard));
  const part = ({ length }: readonly number[]): string => `${length} of ${store.shards.length} shards`;
  return [
    lost.length > 0 &&
      problem(
        'shards-unavailable',
        `${part(lost)} have no majority, so their keys cannot be read or written.`,
        `Start their storage nodes with the old data folders; "${SYNOD} shards" names them. If the disks are lost for good, ${RESCUE}`,
      ),
    thin.length > 0 &&
      problem(
        'under-replicated',
        `${part(thin)} have too few replicas. They work, but another failure may stop them.`,
        `Start the missing storage nodes, or add new ones. "${SYNOD} moves" shows repairs in progress.`,
      ),
  ].filter((finding) => finding !== false);
}

function comparisons(store: StoreState): Finding[] {
  const [disputed, uncompared] = [disputedShards(store).length, uncomparedShards(store).length];
  return [
    disputed > 0 &&
      problem(
        'rows-disputed',
        `The replicas of ${disputed} of ${store.shards.length} shards differ, and no majority shows which is right. Requests for the differing rows fail.`,
        `Look at the rows with "${SYNOD} disputes", then name the node with the right copy: "${SYNOD} disputes settle NODE".`,
      ),
    uncompared > 0 &&
      warning(
        'comparison-pending',
        `${uncompared} of ${store.shards.length} shards have yet to compare their replicas after the upgrade.`,
        'The comparison runs by itself. It ends only when all replicas of a shard run, and no row is disputed.',
      ),
  ].filter((finding) => finding !== false);
}

function missingServices(store: StoreState, { nodes }: Facts): Finding[] {
  if (store.shards.length === 0) return [];
  return NEEDED.filter(([service]) => !nodes.some((node) => node.service === service && node.down === undefined)).map(
    ([service, consequence]) =>
      // A cluster may do without jobs.
      (service === 'txn-coordinator' ? problem : warning)(
        'service-missing',
        `No ${service} runs, so ${consequence}.`,
        `Start a ${service}.`,
      ),
  );
}

function haltedMoves({ settings, shards }: StoreState): Finding[] {
  return [
    settings.paused &&
      warning('moves-paused', 'Moves and repairs of replicas are paused.', `Run "${SYNOD} moves resume".`),
    shards.length > 0 &&
      settings.storeVersion < STORE_VERSION &&
      warning('upgrade-pending', 'An upgrade is not finalized.', `"${SYNOD} upgrade" shows the next step.`),
  ].filter((finding) => finding !== false);
}

/** Checks for expiring certificates. Covers the nodes' certificates, and the user, CA and console certificates stored on this machine. */
function certificates({ nowMs, nodes, certificates: local }: Facts): Finding[] {
  const expiries = [
    ...nodes.map(({ nodeId, metrics }) => {
      const seconds = totalOf(metrics, 'synod_certificate_expiry_timestamp_seconds');
      // A node with an expired certificate cannot answer. Then the copy on this machine tells.
      const copy = local.find(({ holder }) => holder.kind === 'node' && holder.name === nodeId);
      return { name: nodeId, atMs: seconds === undefined ? (copy?.notAfter.getTime() ?? Infinity) : seconds * 1_000 };
    }),
    ...local
      .filter(({ holder }) => holder.kind !== 'node' || holder.role === CONSOLE.role)
      .map(({ holder, notAfter }) => ({
        name: holder.kind === 'node' ? holder.name : `${holder.kind} ${holder.name}`,
        atMs: notAfter.getTime(),
      })),
  ].filter(({ atMs }) => atMs - nowMs < EXPIRY_DAYS.warning * DAY_MS);
  if (expiries.length === 0) return [];
  const firstMs = Math.min(...expiries.map(({ atMs }) => atMs));
  const when = `${firstMs < nowMs ? 'expired' : 'expires'} on ${new Date(firstMs).toISOString().slice(0, 10)}`;
  return [
    (firstMs - nowMs < EXPIRY_DAYS.problem * DAY_MS ? problem : warning)(
      'certificate-expiry',
      `Certificates need renewal: ${expiries.map(({ name }) => name).join(', ')}. The first ${when}.`,
      `Run "${SYNOD} certs renew" (for an authority, "${SYNOD} certs rotate"), and copy the files to their holders.`,
    ),
  ];
}

function releases({ nodes }: Facts): Finding[] {
  const found = [...new Set(nodes.flatMap(({ release }) => release ?? []))];
  if (found.length < 2) return [];
  const users = (release: string): string[] =>
    nodes.filter((node) => node.release === release).map(({ nodeId }) => nodeId);
  const what = `The nodes run different releases: ${found.map((each) => `${each} (${users(each).join(', ')})`).join('; ')}.`;
  return [warning('mixed-releases', what, 'Complete the upgrade; see docs/operate/upgrades.md.')];
}

/** Compares the time of new timestamps with the clocks. Deadlines of keys and delayed messages follow that time. */
function clusterTime({ nodes, timestampAheadMs }: Facts): Finding[] {
  if (timestampAheadMs === undefined) return [];
  const offsetMs = timestampAheadMs - rightOffsetMs(nodes);
  if (Math.abs(offsetMs) <= WRONG_CLOCK_MS) return [];
  const what = `The cluster's time is ${offsetText(offsetMs)} the clocks`;
  return [
    offsetMs > 0
      ? problem(
          'cluster-time',
          `${what}. Keys may have expired early, and delayed messages may have run early. Near deadlines and due times are refused.`,
          'Correct the clocks of the consensus members. The time never goes back: it runs at half speed until the clocks have caught up.',
        )
      : problem(
          'cluster-time',
          `${what}, so deadlines and schedules are late.`,
          'Correct the clocks of the consensus members, and start those that are down. The time follows their majority.',
        ),
  ];
}

function clocks({ nodes }: Facts): Finding[] {
  return wrongClocks(nodes, SKEW_MS).map(({ name, offsetMs }) =>
    (name !== THIS_MACHINE && Math.abs(offsetMs) > WRONG_CLOCK_MS ? problem : warning)(
      'clock-skew',
      `The clock of ${name} is ${offsetText(offsetMs)} the others.`,
      "Run a time daemon on every machine. A wrong clock misjudges certificates, and those of most consensus members move the cluster's time.",
    ),
  );
}

function followers({ backups = [] }: Facts): Finding[] {
  const advice =
    'Unless the follower is still saving a full backup, read its log, check the place, and start it again. ' +
    `If it is retired, run "${SYNOD} backup forget PLACE".`;
  return backups
    .filter(({ behind }) => behind)
    .map((backup) => warning('backup-behind', `A backup is behind: ${backupText(backup)}.`, advice));
}
