import { planPlacement, planSwaps, relieveLeaders, type RingNode, spreadLeaders } from '@synod/consistent-hashing';
import { avoidedNodes } from '../avoided-nodes';
import { invariant } from '@synod/invariant';
import { isSameFolder, nextStep } from './move';
import {
  type NodeFolder,
  type ShardMember,
  type ShardMove,
  type ShardReport,
  type ShardTarget,
  type StoreNode,
} from '../store-records';
import { Roster, votersOf } from './roster';
import { type ShardState, type StoreState, wantedReplicas } from './store-state';

/** Maximum number of replicas that are copied to one node at the same time. The planner applies the same limit to copies from one node. */
export const COPIES_PER_NODE_MAX = 4;

/**
 * Replica move between two nodes, either running or waiting to start. A move without `from` only adds a replica. A move without `to` only
 * removes a replica.
 */
export interface RemainingMove {
  readonly shard: number;
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/** Difference between the current and the desired replicas of a shard. */
interface Gap extends ShardState {
  readonly shard: number;
  readonly voters: readonly ShardMember[];
  /** Replica move in progress, if any. `missing` and `surplus` describe the shard as it will be after this move. */
  readonly running: ShardMove | undefined;
  readonly missing: readonly StoreNode[];
  /** Voters to remove, the least healthy first. */
  readonly surplus: readonly ShardMember[];
}

/**
 * Returns the desired leader and the next replica move for every shard. The result depends only on the arguments, so a new planner can continue
 * the work of the previous planner. Node joins, drains, lost disks and weight changes need no special cases: they only change the input of
 * `planPlacement`.
 * @param hotspots nodes whose load has lasted for long enough to move leaders; by default all
 */
export function planTargets(state: StoreState, hotspots?: ReadonlySet<string>): ShardTarget[] {
  const roster = new Roster(state);
  const gaps = findGaps(state, roster);
  const started = state.settings.paused ? undefined : startMoves(gaps, roster, wantedReplicas(state));
  const moves = gaps.map((gap) => gap.running ?? started?.get(gap));
  const avoided = avoidedNodes(state.running, state.settings.cordoned).map(({ nodeId }) => nodeId);
  const wishes = { avoided, leaderZone: state.settings.leaderZone };
  const candidates = gaps.map((gap) => leaderCandidates(gap, moves[gap.shard], roster, wishes));
  const incumbents = gaps.map((gap) => incumbentOf(gap, candidates[gap.shard] ?? []));
  const rates = gaps.map(({ report }) => report.load ?? 0);
  const leaders = relieveLeaders(candidates, spreadLeaders(candidates, incumbents), rates, hotspots);
  return leaders.map((leader, shard) => ({ shard, leader, move: moves[shard] }));
}

/** Returns the replica moves that are still needed to reach the target placement. */
export function remainingMoves(state: StoreState): RemainingMove[] {
  return findGaps(state, new Roster(state)).flatMap(({ shard, report, running, missing, surplus }) => {
    const length = Math.max(missing.length, surplus.length);
    const waiting = Array.from({ length }, (_, index) => ({
      shard,
      from: surplus[index]?.nodeId,
      to: missing[index]?.nodeId,
    }));
    if (running === undefined) return waiting;
    const from = report.members.find(({ replicaId }) => replicaId === running.remove)?.nodeId;
    return [{ shard, from, to: running.add?.nodeId }, ...waiting];
  });
}

/** Returns the nodes on the ring by which the planner places replicas. */
export function ringNodes(state: StoreState): RingNode[] {
  return placeableNodes(state, new Roster(state)).map(({ nodeId, weight, zone }) => ({ id: nodeId, weight, zone }));
}

function placeableNodes(state: StoreState, roster: Roster): StoreNode[] {
  const active = state.nodes.filter((node) => roster.isActive(node));
  const expected = active.filter((node) => !roster.isLost(node));
  // A lost node keeps its replicas while no other node can take them.
  return expected.length >= wantedReplicas(state) ? expected : active;
}

function findGaps(state: StoreState, roster: Roster): Gap[] {
  const shards = state.shards.map(({ report, target }) => {
    const voters = votersOf(report);
    const running = runningMove({ report, target }, roster, wantedReplicas(state));
    const staying = voters.filter(({ replicaId }) => replicaId !== running?.remove);
    const holders: NodeFolder[] = staying.filter(
      (voter) => roster.isCurrent(voter) && !isSameFolder(running?.add, voter),
    );
    if (running?.add !== undefined) holders.push(running.add);
    return { report, target, voters, running, staying, holders };
  });
  const present = shards.map(({ holders }) => holders);
  const byCount = wantedPlacement(state, roster, present);
  const placement = shards.some(({ running }) => running !== undefined) ? byCount : withSwaps(state, roster, byCount);
  const health = (voter: ShardMember): number =>
    Number(roster.isUp(voter) && !roster.isFull(voter)) - Number(roster.isLost(voter));
  return shards.map(({ report, target, voters, running, staying, holders }, shard) => {
    const wanted = placement[shard] ?? [];
    const missing = wanted
      .filter((id) => holders.every(({ nodeId }) => nodeId !== id))
      .flatMap((id) => roster.node(id) ?? []);
    const surplus = staying
      .filter((voter) => !roster.isCurrent(voter) || !wanted.includes(voter.nodeId))
      .sort((a, b) => health(a) - health(b));
    return { shard, report, target, voters, running, missing, surplus };
  });
}

/**
 * Returns the shard's current replica move if it can still succeed. Otherwise returns a move that removes a leftover learner, if there is
 * one.
 */
function runningMove({ report, target }: ShardState, roster: Roster, replicas: number): ShardMove | undefined {
  const move = target?.move && keepingVoters(report, target.move, replicas);
  if (move !== undefined && canSucceed(report, move, roster)) return move;
  const learner = report.members.find((member) => member.learner);
  return learner && { version: report.version, remove: learner.replicaId };
}

/**
 * Cancels the removal step of a replica move if that step would leave too few voters (invariant `never-below-wanted-voters`). The required
 * number of voters can rise during a move, for example when a third node joins.
 */
function keepingVoters(report: ShardReport, move: ShardMove, replicas: number): ShardMove {
  const { version, add, remove } = move;
  const voters = votersOf(report);
  const staying = voters.filter(({ replicaId }) => replicaId !== remove);
  const isAdding = add !== undefined && !voters.some((voter) => isSameFolder(voter, add));
  const leavesTooFew = staying.length < voters.length && staying.length + Number(isAdding) < replicas;
  return leavesTooFew ? { version, add } : move;
}

function canSucceed(report: ShardReport, move: ShardMove, roster: Roster): boolean {
  const step = nextStep(report, move);
  if (step === undefined) return false;
  if (move.add !== undefined && !roster.canReceive(move.add)) return false;
  const voters = votersOf(report);
  // A running voter leaves only after a comparison of all voters. A lost voter would never answer, nor would a full one.
  const isBlocked = voters.some(
    (voter) => (step.kind === 'remove' && roster.isLost(voter)) || roster.isAbsent(voter, voters),
  );
  return (move.add !== undefined && !isBlocked) || mayRemove(voters, move.remove, roster);
}

function wantedPlacement(
  state: StoreState,
  roster: Roster,
  holders: readonly (readonly NodeFolder[])[],
): readonly (readonly string[])[] {
  const replicas = wantedReplicas(state);
  // A repair cannot wait for a node that is down. Other moves wait, because a detour would copy a replica twice.
  const repairing = holders.some((folders) => folders.filter((folder) => !roster.isLost(folder)).length < replicas);
  const nodes = placeableNodes(state, roster).map((node) => ({
    id: node.nodeId,
    weight: node.weight,
    zone: node.zone,
    closed: roster.isFull(node) || (repairing && !roster.isUp(node)),
  }));
  const present = holders.map((folders) => folders.map(({ nodeId }) => nodeId));
  if (nodes.length === 0 || present.length === 0) return present;
  return planPlacement({ shardCount: present.length, replicas, nodes, present }).replicas;
}

/** Adds the swaps that even out the bytes, if the cluster is healthy and nothing else has to move. */
function withSwaps(
  state: StoreState,
  roster: Roster,
  placement: readonly (readonly string[])[],
): readonly (readonly string[])[] {
  const isInPlace = ({ report: { shard, members, dispute } }: ShardState): boolean =>
    dispute === undefined &&
    members.length === placement[shard]?.length &&
    members.every((member) => roster.canReceive(member) && placement[shard]?.includes(member.nodeId));
  if (!state.shards.every(isInPlace)) return placement;
  const moves = planSwaps({
    replicas: wantedReplicas(state),
    nodes: state.nodes
      .filter((node) => roster.canReceive(node))
      .map(({ nodeId, weight, zone }) => ({ id: nodeId, weight, zone })),
    present: placement,
    bytes: state.shards.map(({ report }) => report.bytes),
  });
  const swapped = [...placement];
  // Both halves of a swap must start in this plan, even if one node leads all their shards.
  for (const { shard, from, to } of moves.slice(0, 2 * Math.floor(COPIES_PER_NODE_MAX / 2)))
    swapped[shard] = (placement[shard] ?? []).map((id) => (id === from ? to : id));
  return swapped;
}

/** Chooses which replica moves to start now. Shards with the fewest running voters have priority. */
function startMoves(gaps: readonly Gap[], roster: Roster, replicas: number): Map<Gap, ShardMove> {
  const receiving = new Map<string, number>();
  const sending = new Map<string, number>();
  const count = ({ report }: Gap, move: ShardMove | undefined): void => {
    if (move?.add === undefined) return;
    receiving.set(move.add.nodeId, (receiving.get(move.add.nodeId) ?? 0) + 1);
    sending.set(report.leader, (sending.get(report.leader) ?? 0) + 1);
  };
  // A shard without a majority cannot change its members, and must not hold up the other shards.
  const working = gaps.filter(({ voters }) => roster.hasMajority(voters));
  const upCount = ({ voters }: Gap): number => voters.filter((voter) => roster.isUp(voter)).length;
  const isRepair = ({ voters }: Gap): boolean => voters.filter((voter) => !roster.isLost(voter)).length < replicas;
  const waiting = working.filter(({ running, missing, surplus }) => !running && missing.length + surplus.length > 0);
  // The comparison at the end of a move can wait for an operator. Such a move must not hold up a repair.
  const isEnding = ({ report, running }: Gap): boolean =>
    report.comparing === true || nextStep(report, running)?.kind === 'remove';
  const ending = new Set(working.filter(isEnding));
  for (const gap of working) if (!ending.has(gap)) count(gap, gap.running);
  const started = new Map<Gap, ShardMove>();
  const start = (gap: Gap): void => {
    const copies = ({ nodeId }: NodeFolder): number =>
      Math.max(receiving.get(nodeId) ?? 0, sending.get(gap.report.leader) ?? 0);
    const move = nextMove(gap, roster, replicas);
    if (move === undefined || (move.add !== undefined && copies(move.add) >= COPIES_PER_NODE_MAX)) return;
    started.set(gap, move);
    count(gap, move);
  };
  waiting.sort((a, b) => upCount(a) - upCount(b));
  for (const gap of waiting) if (isRepair(gap)) start(gap);
  for (const gap of ending) count(gap, gap.running);
  for (const gap of waiting) if (!isRepair(gap)) start(gap);
  return started;
}

/** Returns the next move that brings a shard closer to its planned placement; undefined if the shard must wait for a node. */
function nextMove(
  { shard, report, voters, missing, surplus }: Gap,
  roster: Roster,
  replicas: number,
): ShardMove | undefined {
  const { version } = report;
  const leaving = voters.length >= replicas ? surplus[0] : undefined;
  const remove = leaving?.replicaId;
  if (!mayRemove(voters, remove, roster)) return undefined;
  if (missing.length === 0) {
    invariant(voters.length > replicas, 'never-below-wanted-voters', () => `shard ${shard}`);
    return { version, remove };
  }
  // A replacement within a zone keeps the zones distinct between two moves of the shard.
  const zone = leaving && roster.node(leaving.nodeId)?.zone;
  const neighbours = missing.filter((node) => node.zone === zone);
  const receiver = (neighbours.length > 0 ? neighbours : missing).find((node) => roster.canReceive(node));
  return receiver && { version, add: { nodeId: receiver.nodeId, incarnation: receiver.incarnation }, remove };
}

/** Reports whether a replica may be removed from its shard. A running voter must not be removed while another is down or absent. */
function mayRemove(voters: readonly ShardMember[], replicaId: number | undefined, roster: Roster): boolean {
  const up = voters.filter((voter) => roster.isUp(voter) && !roster.isAbsent(voter, voters));
  return up.length === voters.length || up.every((voter) => voter.replicaId !== replicaId);
}

function leaderCandidates(
  gap: Gap,
  move: ShardMove | undefined,
  roster: Roster,
  { avoided, leaderZone }: { readonly avoided: readonly string[]; readonly leaderZone: string | undefined },
): string[] {
  const able = gap.voters
    .filter((voter) => roster.isUp(voter) && roster.isActive(voter) && voter.replicaId !== move?.remove)
    .filter((voter) => !roster.isAbsent(voter, gap.voters))
    .map(({ nodeId }) => nodeId);
  const fit = able.filter((id) => !avoided.includes(id));
  const candidates = fit.length > 0 ? fit : able;
  // A new leader would start a running copy from the beginning.
  const pinned = gap.running?.add && incumbentOf(gap, candidates);
  if (pinned !== undefined) return [pinned];
  const inZone = leaderZone === undefined ? [] : candidates.filter((id) => roster.node(id)?.zone === leaderZone);
  return inZone.length > 0 ? inZone : candidates;
}

/**
 * Returns a shard's leader, if it is among `candidates`. A leadership transfer may be in progress, so the planned leader takes precedence
 * over the reported leader.
 */
function incumbentOf({ target, report }: ShardState, candidates: readonly string[]): string | undefined {
  return [target?.leader, report.leader].find((nodeId) => nodeId !== undefined && candidates.includes(nodeId));
}
