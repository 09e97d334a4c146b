// Pure rules for who may lead. A node has one of three standings in a group:
//
//   unfit        could serve nobody: it lacks something that every leader needs, or exchanges calls with no quorum
//   last-resort  serves, but should not: it is sick, or an operator has cordoned it
//   fit          any other
//
// A leader hands over to a voter with a better standing, and only to such a voter. So if all are equally bad, nothing moves.
import { hasQuorum } from '@synod/paxos';
import type { GroupConfiguration, NodeId } from '../api';
import type { FitnessFlags } from '../links/peer-messages';
import type { Probe } from '../service-reach';
import type { FitnessTable } from './table';

/** Time for which a leader is unfit before it hands over. Meanwhile a relay may be found, or the peers may find that they are unfit too. */
const GRACE_US = 3_000_000;
/** Extra time before a hand-over, as a multiple of `LocalHealth.patienceUs`. The cause may be that this node is starved. */
const PATIENCE_FACTOR = 6;

export type Standing = 'fit' | 'last-resort' | 'unfit';

/** Group that this node leads. */
export interface JudgedGroup {
  readonly configuration: GroupConfiguration;
  /** Returns the length of a member's log. */
  progressOf(replicaId: number): number | undefined;
}

/** Reason for a hand-over. */
export type Cause = 'lack' | 'cut-off' | 'sick' | 'cordoned';

export type Verdict =
  | { readonly kind: 'stay' }
  /** The successors are equally good. */
  | { readonly kind: 'hand-over'; readonly cause: Cause; readonly successors: readonly NodeId[] }
  /** Order to ask for a quorum. A leader without timestamps or clients proposes nothing, and would never notice that it has none. */
  | { readonly kind: 'confirm' };

const STAY: Verdict = { kind: 'stay' };

/** Reports whether `judge` may say anything but `stay`, for any group. */
export function hasConcern(table: FitnessTable, nowUs: number): boolean {
  return causeOf(table, () => false, nowUs) !== undefined;
}

/** Decides whether this node keeps a group. Invariants `unfit-leader-hands-over` and `sick-leader-hands-over`. */
export function judge(table: FitnessTable, group: JudgedGroup, nowUs: number): Verdict {
  const hasLinks = (): boolean => reachesQuorum(table.own, group.configuration);
  const cause = causeOf(table, hasLinks, nowUs);
  if (cause === undefined) return STAY;
  const better: readonly Standing[] = cause === 'lack' || cause === 'cut-off' ? ['fit', 'last-resort'] : ['fit'];
  for (const standing of better) {
    const successors = successorsOf(table, group, standing);
    if (successors.length > 0) return { kind: 'hand-over', cause, successors };
  }
  return hasLinks() ? STAY : { kind: 'confirm' };
}

/**
 * Decides whether this node resigns after a transfer has failed. A transfer waits for the open proposals. Those may lack votes for good,
 * although a majority answers, if a disk hangs.
 */
export function mustResign(table: FitnessTable, { configuration }: JudgedGroup): boolean {
  return table.hasHungDisk || !reachesQuorum(table.own, configuration);
}

/** Returns a peer's standing. Invariant `unfit-node-gets-nothing-back`: a balancer transfers a leadership only to a fit node. */
export function standingOf(table: FitnessTable, nodeId: NodeId, configuration: GroupConfiguration): Standing {
  const says = table.peer(nodeId)?.says ?? {};
  // A peer that cannot vote for this node would not hear of the transfer.
  if (says.cannotVote === true) return 'unfit';
  if (says.unfit === true || !reachesQuorum(says, configuration)) return 'unfit';
  return says.cordoned === true || table.sick.includes(nodeId) ? 'last-resort' : 'fit';
}

/** Reports whether a peer is cut off from a node that this one reaches, or has an unsteady link to this one. */
export function reachesLess(table: FitnessTable, nodeId: NodeId): boolean {
  // A peer that has just come back may be sick, but the second witness has not said so yet.
  if (table.peer(nodeId)?.hasNewLapse === true || table.own.unsteady?.includes(nodeId) === true) return true;
  const { cutOff = [] } = table.peer(nodeId)?.says ?? {};
  return cutOff.some((other) => table.isHeard(other) && table.own.cutOff?.includes(other) !== true);
}

/** Returns the probes that the news in a peer's heartbeat call for. Call it before the table records the heartbeat. */
export function probesFor(table: FitnessTable, nodeId: NodeId, news: FitnessFlags): Probe[] {
  const before = table.peer(nodeId)?.says ?? {};
  const probes: Probe[] = [];
  // An idle node would otherwise take over without knowing that it gets no timestamps either.
  if (news.unfit === true && before.unfit !== true) probes.push({ kind: 'oracle' });
  // A hand-over needs the word of a majority, which a follower that clients seldom ask would give late. An unfit leader names its
  // followers, so its possible successors are checked too.
  for (const other of news.cutOff ?? [])
    if (other !== table.self && before.cutOff?.includes(other) !== true) probes.push({ kind: 'peer', nodeId: other });
  return probes;
}

function causeOf(table: FitnessTable, hasLinks: () => boolean, nowUs: number): Cause | undefined {
  // Each cause has its own time, so that a second one does not put off the hand-over for the first.
  const hasLasted = (sinceUs = Infinity): boolean => nowUs - sinceUs >= GRACE_US + PATIENCE_FACTOR * table.patienceUs;
  if (hasLasted(table.lack?.sinceUs)) return 'lack';
  if (hasLasted(table.cutOffSinceUs) && !hasLinks()) return 'cut-off';
  // These two need no grace. A machine that stalls may not even run for that long.
  if (table.sick.includes(table.self)) return 'sick';
  return table.own.cordoned === true ? 'cordoned' : undefined;
}

function reachesQuorum({ cutOff }: FitnessFlags, configuration: GroupConfiguration): boolean {
  return cutOff === undefined || hasQuorum(configuration, ({ nodeId = '' }) => !cutOff.includes(nodeId));
}

/** Returns the voters with the longest log, among those that have a standing. */
function successorsOf(table: FitnessTable, group: JudgedGroup, standing: Standing): NodeId[] {
  const { configuration } = group;
  const candidates = configuration.members.flatMap(({ replicaId, learner, nodeId = '', incarnation }) => {
    const heardAs = table.peer(nodeId)?.heardAs;
    const answers = heardAs !== undefined && heardAs === (incarnation ?? heardAs);
    if (learner || !answers || standingOf(table, nodeId, configuration) !== standing) return [];
    return { nodeId, progress: group.progressOf(replicaId) ?? 0 };
  });
  const longest = Math.max(...candidates.map(({ progress }) => progress));
  return candidates.flatMap(({ nodeId, progress }) => (progress === longest ? nodeId : []));
}
