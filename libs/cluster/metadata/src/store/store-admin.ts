import { SLOT_COUNT } from '@synod/consistent-hashing';
import { placeOfSlot } from '@synod/messages';
import { OLDER_RELEASE_ADVICE, OLDEST_STORE_VERSION, storeSupports, SynodError } from '@synod/runtime';
import { isCordoned } from '../avoided-nodes';
import type { NodeRegistration } from '../metadata';
import type { Coordination, Operation } from '../port';
import { isRefused } from '../registry';
import {
  settingsCodec,
  settingsKey,
  STORE_VERSION,
  type StoreNode,
  storeNodeCodec,
  storeNodeKey,
  type StoreSettings,
} from '../store-records';
import { Roster, votersOf } from './roster';
import { orderSplit } from './split-orders';
import { readStoreState, type StoreSnapshot, type StoreState, wantedReplicas } from './store-state';

export type SettingsChange = Partial<
  Omit<
    StoreSettings,
    'storeVersion' | 'comparesAfterUpgrade' | 'autoSplits' | 'hasQuotas' | 'fenced' | 'cordoned' | 'lastingNodes'
  >
>;

type NamedNode = Pick<NodeRegistration, 'nodeId' | 'address'>;

interface Change {
  readonly settings?: Partial<StoreSettings>;
  readonly node?: StoreNode;
}

/** Maximum number of attempts for a command that conflicts with concurrent commands. */
const ATTEMPTS_MAX = 8;
const CORDONS_MAX = 100;
const LEADING_SERVICES = [
  ['consensus', 'member'],
  ['storage-shard', 'storage node'],
] as const;
const DAY_MS = 86_400_000;
export const REPLICA_COUNTS = [1, 3, 5, 7];
export const RANGES = [
  { field: 'moveBytesPerSecond', min: 1_000, max: 2 ** 40, rule: 'the move rate must be from 1 kB to 1 TB a second' },
  { field: 'graceMs', min: 1_000, max: 7 * DAY_MS, rule: 'the grace time must be from 1 second to 7 days' },
  { field: 'retentionMs', min: 1_000, max: 365 * DAY_MS, rule: 'the retention must be from 1 second to 365 days' },
  { field: 'splitBytes', min: 1_000, max: 2 ** 40, rule: 'the split size must be from 1 kB to 1 TB' },
  { field: 'splitLoad', min: 1, max: 1e9, rule: 'the split load must be from 1 to a billion operations a second' },
  { field: 'slowQueryMs', min: 0, max: DAY_MS, rule: 'the time of a slow query must be at most 1 day' },
] as const;

/**
 * Operator commands, as documented in store_admin.proto. A command only records the desired state; the planner does the work later. A
 * rejected command throws a `SynodError` and changes nothing.
 */
export class StoreAdmin {
  constructor(private readonly coordination: Coordination) {}

  drain(nodeId: string): Promise<void> {
    return this.change((state) => {
      const node = findNode(state, nodeId);
      if (node.state !== 'active') return {};
      checkEnoughRemain(state, node, 'drain');
      return { node: { ...node, state: 'draining' } };
    });
  }

  undrain(nodeId: string): Promise<void> {
    return this.change((state) => ({ node: { ...findNode(state, nodeId), state: 'active' } }));
  }

  remove(nodeId: string): Promise<void> {
    return this.change((state) => {
      const node = findNode(state, nodeId);
      if (node.state === 'removed') return {};
      const roster = new Roster(state);
      const held = state.shards
        .map(({ report }) => votersOf(report))
        .filter((voters) => voters.some((voter) => voter.nodeId === nodeId));
      const stuck = held.filter((voters) => !roster.hasMajority(voters));
      if (stuck.length > 0) {
        const down = new Set(stuck.flat().flatMap((voter) => (roster.isUp(voter) ? [] : voter.nodeId)));
        refuse(
          `cannot remove ${nodeId}: ${stuck.length} of its shards have no majority to rebuild from; start ${[...down].sort().join(' or ')} with the old data folder, or move the data to a new cluster with \`synod backup save FOLDER --data-dir DIR\` and \`synod backup restore\``,
        );
      }
      if (node.state === 'active' || held.length > 0) checkEnoughRemain(state, node, 'remove');
      if (roster.isUp(node) && held.length > 0) {
        refuse(
          `cannot remove ${nodeId}: it is running and holds ${held.length} replicas; run \`synod node drain ${nodeId}\` first`,
        );
      }
      return { node: { ...node, state: 'removed' } };
    });
  }

  /**
   * @param names node ids, and hosts that nodes advertise
   * @param members consensus members, by which a machine is known while it is down
   */
  cordon(names: readonly string[], members: readonly NamedNode[] = []): Promise<void> {
    return this.change((state) => {
      const { settings, registrations } = state;
      if (!storeSupports(settings.storeVersion, 'cordons'))
        refuse('cannot cordon during an upgrade; run `synod upgrade finalize` first');
      checkNames(state, names, members);
      const ofJobs = (name: string): boolean => {
        const named = registrations.filter((node) => isCordoned([name], node));
        return named.length > 0 && named.every(({ service }) => service.startsWith('mapreduce-'));
      };
      const futile = names.find(ofJobs);
      if (futile !== undefined)
        refuse(
          `cannot cordon ${futile}: a cordon does not affect masters and workers; stop them, and the others take over`,
        );
      const cordoned = [...new Set([...(settings.cordoned ?? []), ...names])].sort();
      if (cordoned.length > CORDONS_MAX) refuse(`cannot cordon more than ${CORDONS_MAX} names; uncordon some first`);
      for (const [service, noun] of LEADING_SERVICES) {
        const running = registrations.filter((node) => node.service === service);
        if (running.some((node) => isCordoned(names, node)) && running.every((node) => isCordoned(cordoned, node)))
          refuse(`cannot cordon ${names.join(', ')}: no running ${noun} would be left to lead; see \`synod status\``);
      }
      return { settings: { cordoned } };
    });
  }

  uncordon(names: readonly string[], members: readonly NamedNode[] = []): Promise<void> {
    return this.change((state) => {
      checkNames(state, names, members);
      const cordoned = state.settings.cordoned?.filter((name) => !names.includes(name)) ?? [];
      const named = state.registrations.filter((node) => isCordoned(names, node));
      const others = cordoned.filter((name) => named.some((node) => isCordoned([name], node)));
      if (others.length > 0)
        refuse(
          `nodes would stay cordoned under other names; run \`synod node uncordon ${[...names, ...others].join(' ')}\``,
        );
      return { settings: { cordoned: cordoned.length === 0 ? undefined : cordoned } };
    });
  }

  changeSettings(settings: SettingsChange): Promise<void> {
    return this.change((state) => {
      checkSettings(settings);
      if (settings.leaderZone !== undefined) checkLeaderZone(state, settings.leaderZone);
      return { settings };
    });
  }

  /**
   * Orders a hashed shard to split. The caller names the cut, so a repeated request cannot split the shard again.
   * @param slot first slot of the child
   * @returns the number of the child
   */
  async split(shard: number, slot: number): Promise<number> {
    if (slot >= SLOT_COUNT) throw new SynodError('invalid-argument', `the slot must be below ${SLOT_COUNT}`);
    const cut = placeOfSlot(slot);
    const { descriptors } = await readStoreState(this.coordination);
    const child =
      descriptors.find(({ parent, start }) => parent === shard && start === cut) ??
      (await orderSplit(this.coordination, shard, cut));
    if (child.start !== cut) refuse(`shard ${shard} is splitting already; see \`synod shards\``);
    return child.shard;
  }

  /**
   * @param consensusMembers node ids of the consensus members, which must all be running
   * @param clientsObstacle reason why the connected programs forbid it, if they do
   */
  finalizeUpgrade(consensusMembers: readonly string[] = [], clientsObstacle?: string): Promise<void> {
    return this.change(({ settings, nodes, registrations }) => {
      if (settings.storeVersion >= STORE_VERSION) return {};
      const refused = registrations.filter(isRefused).map(({ nodeId }) => nodeId);
      if (refused.length > 0)
        refuse(`cannot finalize while older nodes are registered (${refused.join(', ')}): ${OLDER_RELEASE_ADVICE}`);
      if (settings.storeVersion < OLDEST_STORE_VERSION)
        refuse(`cannot finalize: the cluster is still raising its store version to ${OLDEST_STORE_VERSION}; try again`);
      const old = registrations
        .filter(({ storeVersion = 1 }) => storeVersion < STORE_VERSION)
        .map(({ nodeId }) => nodeId);
      if (old.length > 0)
        refuse(`cannot finalize: the previous release still runs on ${old.join(', ')}; upgrade every node first`);
      const checkUp = (service: string, id: string, removal: string): void => {
        if (registrations.some((node) => node.service === service && node.nodeId === id)) return;
        refuse(`cannot finalize: ${id} is down, so its release is unknown; start it, or run \`${removal}\``);
      };
      for (const id of consensusMembers) checkUp('consensus', id, `synod member remove ${id}`);
      for (const { nodeId, state } of nodes) {
        if (state !== 'removed') checkUp('storage-shard', nodeId, `synod node remove ${nodeId}`);
      }
      if (clientsObstacle !== undefined) refuse(`cannot finalize: ${clientsObstacle}`);
      return { settings: { storeVersion: STORE_VERSION } };
    });
  }

  /**
   * Stores the change that `decide` returns. Every operator command does a compare-and-set on the settings record, which serializes the
   * commands. Without this, two concurrent commands could drain two nodes, each assuming that the other node stays active.
   */
  private async change(decide: (state: StoreSnapshot) => Change): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const state = await readStoreState(this.coordination);
      if (state.shards.length === 0)
        refuse('the store has no shards yet; start the storage nodes, and see `synod status`');
      const { settings, node } = decide(state);
      const success: Operation[] = [
        { kind: 'put', key: settingsKey(), value: settingsCodec.encode({ ...state.settings, ...settings }) },
      ];
      if (node !== undefined)
        success.push({ kind: 'put', key: storeNodeKey(node.nodeId), value: storeNodeCodec.encode(node) });
      const compare = success.map(
        ({ key }) => ({ key, target: 'mod-revision', equals: state.revisionOf(key) }) as const,
      );
      if ((await this.coordination.transaction({ compare, success, failure: [] })).succeeded) return;
    }
    throw new SynodError('conflict', 'other commands kept changing the store, so nothing was done; try again');
  }
}

function findNode({ nodes }: StoreState, nodeId: string): StoreNode {
  const node = nodes.find((each) => each.nodeId === nodeId);
  if (node !== undefined) return node;
  throw new SynodError(
    'not-found',
    `there is no storage node ${JSON.stringify(nodeId.slice(0, 128))}; see \`synod node list\``,
  );
}

function checkNames(
  { settings, nodes, registrations }: StoreSnapshot,
  names: readonly string[],
  members: readonly NamedNode[],
): void {
  if (names.length === 0) throw new SynodError('invalid-argument', 'name at least one node or host');
  const isKnown = (name: string): boolean =>
    settings.cordoned?.includes(name) === true ||
    nodes.some(({ nodeId }) => nodeId === name) ||
    [...registrations, ...members].some((node) => isCordoned([name], node));
  const unknown = names.find((name) => !isKnown(name));
  if (unknown === undefined) return;
  const quoted = JSON.stringify(unknown.slice(0, 128));
  throw new SynodError('not-found', `no known node has the id or the host ${quoted}; see \`synod status\``);
}

function checkEnoughRemain(state: StoreState, leaving: StoreNode, verb: string): void {
  const needed = wantedReplicas(state);
  // A node that is gone cannot take over replicas. But two such nodes must not block each other's removal.
  const counts = (node: StoreNode): boolean => node.state === 'active' && (node.gone !== true || leaving.gone === true);
  const remaining = state.nodes.filter((node) => node !== leaving && counts(node)).length;
  if (remaining >= needed) return;
  const reason =
    needed === 1
      ? 'it is the last node that can hold the shards; add a storage node first (`synod node add`)'
      : `each shard needs ${needed} nodes, and ${remaining} would remain; add a storage node first (\`synod node add\`), or run \`synod settings --replicas ${needed - 2}\``;
  refuse(`cannot ${verb} ${leaving.nodeId}: ${reason}`);
}

function checkSettings(settings: SettingsChange): void {
  if (settings.replicas !== undefined && !REPLICA_COUNTS.includes(settings.replicas)) {
    throw new SynodError('invalid-argument', `the number of replicas must be one of ${REPLICA_COUNTS.join(', ')}`);
  }
  for (const { field, min, max, rule } of RANGES) {
    const value = settings[field] ?? min;
    if (!Number.isInteger(value) || value < min || value > max) throw new SynodError('invalid-argument', rule);
  }
}

function refuse(message: string): never {
  throw new SynodError('failed-precondition', message);
}

function checkLeaderZone({ nodes }: StoreState, wanted: string): void {
  const zones = new Set(nodes.flatMap(({ zone, state }) => (state === 'active' ? (zone ?? []) : [])));
  if (zones.has(wanted)) return;
  const advice = zones.size === 0 ? 'start the nodes with --zone' : `choose one of ${[...zones].sort().join(', ')}`;
  refuse(`no storage node is in the zone ${JSON.stringify(wanted)}; ${advice}`);
}
