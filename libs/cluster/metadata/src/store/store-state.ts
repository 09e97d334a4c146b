import type { Call } from '@synod/runtime';
import {
  decodeIfValid,
  nodeCodec,
  nodeKey,
  type NodeRegistration,
  nodesPrefix,
  placementCodec,
  placementPrefix,
  prefixRange,
  type ShardPlacement,
} from '../metadata';
import type { Coordination, CoordinationEntry } from '../port';
import {
  DEFAULT_SETTINGS,
  initialReport,
  reportCodec,
  reportKey,
  settingsCodec,
  settingsKey,
  type ShardReport,
  type ShardTarget,
  type StoreNode,
  storeNodeCodec,
  storeNodesPrefix,
  storePrefix,
  type StoreSettings,
  targetCodec,
  targetKey,
} from '../store-records';
import type { StoreView } from './store-view';
import { spanCodec, spanKey, type SpanPlacement, spansAfter } from './spans';

export interface ShardState {
  readonly report: ShardReport;
  readonly target: ShardTarget | undefined;
}

/** Complete input of the planner. */
export interface StoreState {
  readonly settings: StoreSettings;
  /** Storage nodes, sorted by id. Includes changes that the planner has not stored yet. */
  readonly nodes: readonly StoreNode[];
  /** Registrations of the running storage nodes. */
  readonly running: readonly NodeRegistration[];
  /** Shards by number. Empty before the cluster is created. */
  readonly shards: readonly ShardState[];
}

/** State of the store at one revision. */
export interface StoreSnapshot extends StoreState {
  readonly descriptors: readonly SpanPlacement[];
  /** Registrations of the running nodes of all services. */
  readonly registrations: readonly NodeRegistration[];
  /** Returns the revision of a record's last change; 0n if the record is absent. */
  revisionOf(key: Buffer): bigint;
}

/**
 * Returns the number of voters that each shard should have. The number is odd, because 2n voters tolerate the same number of failures as 2n
 * − 1 voters.
 */
export function wantedReplicas({ settings, nodes }: Pick<StoreState, 'settings' | 'nodes'>): number {
  const active = nodes.filter(({ state }) => state === 'active').length;
  return Math.min(settings.replicas, active % 2 === 1 ? active : Math.max(1, active - 1));
}

/** Combines the stored records with the initial placements and the registrations of storage nodes. */
export function storeStateOf(
  records: Pick<StoreView, 'settings' | 'nodes' | 'reportOf' | 'targetOf' | 'spanOf'>,
  placements: readonly ShardPlacement[],
  running: readonly NodeRegistration[],
): StoreState {
  const shards = [...placements, ...spansAfter(placements.length, records)].map((placement) => ({
    report: records.reportOf(placement.shard) ?? initialReport(placement),
    target: records.targetOf(placement.shard),
  }));
  const nodes = new Map(records.nodes().map((node) => [node.nodeId, node]));
  for (const registration of running)
    nodes.set(registration.nodeId, recordOf(registration, nodes.get(registration.nodeId)));
  // A member has no record if its node went down before the planner first ran.
  for (const { nodeId, incarnation } of shards.flatMap(({ report }) => report.members)) {
    if (!nodes.has(nodeId)) nodes.set(nodeId, { nodeId, incarnation, weight: 1, state: 'active' });
  }
  const sorted = [...nodes.values()].sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  return { settings: records.settings, nodes: sorted, running, shards };
}

/**
 * Reads the state of the store with one linearizable request.
 * @throws {SynodError} `corrupt` if the settings or the initial placements are invalid; other invalid records count as absent
 */
export async function readStoreState(coordination: Coordination, call?: Call): Promise<StoreSnapshot> {
  const prefixes = [storePrefix(), storeNodesPrefix(), placementPrefix(), nodesPrefix()];
  const success = prefixes.map((prefix) => ({ kind: 'range', ...prefixRange(prefix) }) as const);
  const { ranges } = await coordination.transaction({ compare: [], success, failure: [] }, call);
  const [stored = [], nodes = [], placed = [], registered = []] = ranges;
  const byKey = new Map(stored.map((entry) => [entry.key.toString(), entry]));
  const get = (key: Buffer): CoordinationEntry | undefined => byKey.get(key.toString());
  const registrations = registered.flatMap((entry) => {
    const node = decodeIfValid(nodeCodec, entry);
    // Permissions protect only the key, so the value could describe another node.
    return node !== undefined && entry.key.equals(nodeKey(node.service, node.nodeId)) ? [node] : [];
  });
  const settings = get(settingsKey());
  const spanOf = (shard: number): SpanPlacement | undefined => decodeIfValid(spanCodec, get(spanKey(shard)));
  const state = storeStateOf(
    {
      settings: settings === undefined ? DEFAULT_SETTINGS : settingsCodec.decode(settings),
      nodes: () => nodes.flatMap((entry) => decodeIfValid(storeNodeCodec, entry) ?? []),
      reportOf: (shard) => decodeIfValid(reportCodec, get(reportKey(shard))),
      spanOf,
      targetOf: (shard) => decodeIfValid(targetCodec, get(targetKey(shard))),
    },
    placed.map((entry) => placementCodec.decode(entry)),
    registrations.filter(({ service }) => service === 'storage-shard'),
  );
  return {
    ...state,
    descriptors: spansAfter(placed.length, { spanOf }),
    registrations,
    revisionOf: (key) => get(key)?.modRevision ?? 0n,
  };
}

/** Builds the record of a running node from its registration. A removed node that returns with a new data folder is treated as a new node. */
function recordOf(
  { nodeId, incarnation, weight = 1, zone, corrupt }: NodeRegistration,
  before: StoreNode | undefined,
): StoreNode {
  const isNew = before === undefined || (before.state === 'removed' && before.incarnation !== incarnation);
  const record: StoreNode = { nodeId, incarnation, weight, zone, state: isNew ? 'active' : before.state };
  // A corrupt node counts as down, so its registration does not end the node's absence.
  return corrupt === true && before?.gone === true ? { ...record, gone: true } : record;
}
