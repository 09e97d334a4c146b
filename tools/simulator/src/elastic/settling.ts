import { slotPrefix } from '@synod/groups';
import { DEFAULT_SETTINGS, readStoreState, remainingMoves, type StoreState } from '@synod/metadata';
import { prefixEnd, type StoreReader } from '@synod/runtime';
import { groupOf, prefixOf } from '../../../../apps/storage-shard/src/state/shard-groups';
import { Broken } from '../broken';
import { membersText } from '../tolerance-check';
import { type ClientHost, endOfFailure, sleep } from '../workload/workload';
import type { Fleet } from './fleet';

const POLL_US = 250_000;
/**
 * Time limit for repair and rebalancing to finish. It is long enough for the last faults to end, a node's registration to expire, and a
 * leadership transfer to fail.
 */
export const SETTLE_US = 60_000_000;

/**
 * Waits until the store has settled:
 * - Every shard has three running voters.
 * - Replicas and leaders are balanced.
 * - No machine keeps data of a shard that it no longer hosts.
 * @throws {Broken} `store-settles` after `SETTLE_US`; the message lists the remaining problems
 */
export async function settled(fleet: Fleet, host: ClientHost): Promise<void> {
  const { world } = fleet.cluster;
  for (const giveUpUs = world.now + SETTLE_US; ; await sleep(host, POLL_US)) {
    const state = await insist(host, () => readStoreState(host.coordination));
    fleet.bootstrapped(); // The ordered shard is founded during the run.
    const flaws = [...flawsOf(fleet, state)];
    if (flaws.length === 0) return;
    if (world.now > giveUpUs) throw new Broken('liveness', 'store-settles', flaws.join('; '));
  }
}

/**
 * Restores the default settings that the final reads need. A final read may first wait on a dead connection to a restarted node. With a
 * short retention, its snapshot would expire meanwhile.
 */
export function restoreSettings({ cluster }: Fleet): Promise<void> {
  return cluster.admin.changeSettings({ paused: false, replicas: 3, retentionMs: DEFAULT_SETTINGS.retentionMs });
}

/** Repeats a request until the request succeeds. */
export async function insist<T>(host: ClientHost, request: () => Promise<T>): Promise<T> {
  for (; ; await sleep(host, POLL_US)) {
    try {
      return await request();
    } catch (error) {
      endOfFailure(error);
    }
  }
}

function* flawsOf(fleet: Fleet, state: StoreState): Iterable<string> {
  const inactive = state.nodes.filter((node) => node.state !== 'active').map(({ nodeId }) => nodeId);
  for (const { report } of state.shards) {
    const { shard } = report;
    const configuration = fleet.members.configurations.get(groupOf(shard)) ?? report;
    const { members, version } = configuration;
    const sound = members.every((each) => !each.learner && fleet.exists(each) && !inactive.includes(each.nodeId ?? ''));
    if (members.length !== 3 || !sound) yield `shard ${shard} has the members ${membersText(configuration)}`;
    if (report.version !== version) yield `the report of shard ${shard} is outdated`;
    for (const machine of fleet.present) {
      const known = machine.host?.groups.get(shard)?.configuration.version;
      if (members.some(({ nodeId }) => nodeId === machine.name)) {
        if (known !== version) yield `${machine.name} knows version ${known} of shard ${shard}, not ${version}`;
      } else if (known !== undefined || hasRows(fleet.cluster.storeOf(machine.name), shard))
        yield `${machine.name} still keeps shard ${shard}`;
    }
  }
  for (const { name } of fleet.present) {
    const registered = state.running.some(({ incarnation }) => incarnation === fleet.cluster.incarnationOf(name));
    if (!registered) yield `${name} is not registered`;
  }
  const active = fleet.present.filter(({ name }) => !inactive.includes(name));
  const replicas = active.map((machine) => fleet.replicasOn(machine));
  const leaders = active.map(({ host }) => host?.replicas.led().length ?? 0);
  if (!isEven(replicas)) yield `the active nodes hold ${replicas.join()} replicas`;
  if (!isEven(leaders)) yield `the active nodes lead ${leaders.join()} shards`;
  for (const { shard, from, to } of remainingMoves(state)) yield `shard ${shard} must move from ${from} to ${to}`;
}

function isEven(counts: readonly number[]): boolean {
  return Math.max(...counts) - Math.min(...counts) <= 1;
}

function hasRows(store: StoreReader | undefined, shard: number): boolean {
  return ([0, 1] as const).some((slot) => {
    const start = slotPrefix(prefixOf(shard), slot);
    const [first] = store?.range({ start, end: prefixEnd(start) as Buffer, limit: 1 }) ?? [];
    return first !== undefined;
  });
}
