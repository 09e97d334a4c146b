import { readAccounts, readQuotas } from '@synod/accounts';
import { CertsFolder } from '@synod/certificates';
import { ORDERED_SPAN, serviceDefinition, slotsOf } from '@synod/messages';
import {
  type BrokenLink,
  brokenLinks,
  type SickMachine,
  sickMachines,
  cutOffMembers,
  LOGICAL_BITS,
  type NodeRegistration,
  nodeCodec,
  nodeKey,
  nodesPrefix,
  prefixRange,
  readBackups,
  readStoreState,
  Roster,
  SERVICES,
  type SpannedState,
  votersOf,
  type SpanPlacement,
  type StoreState,
  withAge,
} from '@synod/metadata';
import { tlsMismatch } from '@synod/routing';
import { type Channels, SynodError } from '@synod/runtime';
import { type Client, NodeClient, openClient } from '@synod/sdk';
import { type Target, withChannels } from '../session';
import { readAlarms } from '../store/alarms';
import { splitsOf } from '../store/splits/split-progress';
import { callerFactsOf } from './caller-facts';
import { DEADLINE_MS, Examiner, type Scope, WHOLE } from './examiner';
import { rightFactsOf } from './excess-rights';
import type { Coordination, Facts, KnownNode, NodeFacts } from './facts';
import { type LocalCluster, logFileOf, plannedNodes } from './local-cluster';
import { withOutOfReach } from './out-of-reach';
import { queueFactsOf } from './queue-facts';

const KV = serviceDefinition('etcdserverpb.KV');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const ORACLE = serviceDefinition('synod.consensus.v1.TimestampOracle');

/** Collects the facts of a cluster, as far as the cluster still answers. Changes no data. */
export function collect(target: Target, local: LocalCluster | undefined, scope: Scope = WHOLE): Promise<Facts> {
  return withChannels(target, async (channels) => {
    const examiner = new Examiner(channels, target, scope);
    const secure = target.tls?.cluster !== undefined;
    const { client, failure, running } = await reach(target, examiner, channels);
    try {
      const token = client?.etcd.token;
      const [member] = running;
      const view =
        member === undefined
          ? undefined
          : await examiner.attempt({ nodeId: member }, 'list of nodes', () => viewOf(member, target, channels, token));
      const coordination = client === undefined ? failure : await readState(client, target, channels);
      const timestampAheadMs =
        member === undefined || coordination.state !== 'available'
          ? undefined
          : await examiner.attempt({ nodeId: member }, 'timestamp', () => timestampOffsetMs(member, channels, token));
      const backups =
        client === undefined || coordination.state !== 'available'
          ? undefined
          : await examiner.attempt({ nodeId: 'the cluster' }, 'backups', async () =>
              (await readBackups(client.etcd)).map((backup) => withAge(backup, Date.now())),
            );
      const rights =
        client === undefined || coordination.state !== 'available' || !secure || !scope.asRoot
          ? undefined
          : await examiner.attempt({ nodeId: 'the cluster' }, 'roles', () => rightFactsOf(client.etcd));
      const known = distinct([
        ...(local === undefined ? [] : plannedNodes(local)),
        ...(view?.nodes ?? []),
        ...(coordination.state === 'available' ? storageNodesOf(coordination.store) : []),
        ...(scope.expected ?? []),
      ]);
      const inside = new NodeClient({
        channels,
        secure,
        token: () => token,
        nodes: () => known.flatMap(({ address, ...node }) => (address === undefined ? [] : { ...node, address })),
        deadlineMs: DEADLINE_MS,
      });
      const probing =
        !scope.probes || client === undefined || coordination.state !== 'available'
          ? undefined
          : examiner.attempt({ nodeId: 'the cluster' }, 'writes', () =>
              client.store.unwritable(shardsToProbe(coordination.store)),
            );
      const examined = await Promise.all(
        known.map(async (node) => ({
          ...(await examiner.examine(node, inside)),
          logFile: local && (await logFileOf(local, node.nodeId)),
        })),
      );
      const nodes =
        target.tunnel === true ? examined : await withOutOfReach(examined, { ...target, endpoints: running }, channels);
      const { certsDir } = target;
      const certificates = await examiner.attempt({ nodeId: 'this machine' }, 'certificates', () =>
        Promise.resolve().then(() => (certsDir === undefined ? [] : new CertsFolder(certsDir).list())),
      );
      return {
        nowMs: Date.now(),
        timestampAheadMs,
        coordination,
        backups,
        rights,
        nodes,
        sickMachines: view?.sick,
        brokenLinks: view?.links,
        unwritable: await probing,
        ...(await workOf(coordination, nodes, inside, examiner)),
        queues: client && scope.probes ? await queueFactsOf(client, coordination, nodes, examiner) : undefined,
        certificates: certificates ?? [],
        gaps: examiner.gaps,
      };
    } finally {
      await client?.close();
    }
  });
}

/** Asks the storage nodes that have answered so far for their callers, and for the quotas. */
async function workOf(
  coordination: Coordination,
  nodes: readonly NodeFacts[],
  inside: NodeClient,
  examiner: Examiner,
): Promise<Pick<Facts, 'callers' | 'quotas'>> {
  if (coordination.state !== 'available') return {};
  const answering = coordination.store.running.filter(({ service, nodeId }) =>
    nodes.some(
      (node) => node.service === service && node.nodeId === nodeId && (node.down ?? node.outOfReach) === undefined,
    ),
  );
  const callers = await examiner.attempt({ nodeId: 'the store' }, 'callers', async () => {
    const { accounts, ownOnly, missing } = await readAccounts(inside, answering, 'minute');
    // Among their own calls, any user has all of the time.
    if (ownOnly) throw new Error('the calls of other users need the right --operate');
    for (const { node, reason } of missing) examiner.gaps.push({ nodeId: node, what: 'callers', reason });
    return callerFactsOf(accounts);
  });
  const quotas = await examiner.attempt({ nodeId: 'the store' }, 'quotas', () =>
    readQuotas(inside, { ...coordination.store, running: answering }),
  );
  return { callers, quotas };
}

/** Connects to the members that work, or finds out why none does. `running` lists the members that answer, working ones first. */
async function reach(
  target: Target,
  examiner: Examiner,
  channels: Channels,
): Promise<{ running: string[] } & ({ client: Client; failure?: never } | { client?: never; failure: Coordination })> {
  const members = await Promise.all(target.endpoints.map(async (at) => ({ at, ...(await examiner.health(at)) })));
  const running = members.filter((member) => member.down === undefined);
  const serving = running.filter((member) => member.serving).map(({ at }) => at);
  if (running.length === 0) {
    const reasons = members.map(({ at, down }) => `${at}: ${down ?? ''}`).join('; ');
    // The sockets of this check do not keep the process alive.
    const alive = setInterval(() => undefined, DEADLINE_MS);
    const reason =
      (await tlsMismatch(target.endpoints, target.tls, target).finally(() => clearInterval(alive))) ?? reasons;
    return { running: [], failure: { state: 'unreachable', reason } };
  }
  if (serving.length === 0) return { running: running.map(({ at }) => at), failure: { state: 'no-majority' } };
  try {
    return { running: serving, client: await openClient({ ...target, endpoints: serving }) };
  } catch (error) {
    // The option is at fault, not the cluster.
    if (error instanceof SynodError && error.kind === 'unimplemented') throw error;
    const failure = await failureAfter(error, target, channels);
    return { running: failure.state === 'no-majority' ? serving : [], failure };
  }
}

/** Asks one member for the members and the registered nodes. The member answers from its own state, so it needs no majority. */
async function viewOf(
  member: string,
  { endpoints }: Target,
  channels: Channels,
  token: string | undefined,
): Promise<{ nodes: KnownNode[]; links: BrokenLink[]; sick: SickMachine[] }> {
  const options = { deadlineMs: DEADLINE_MS, idempotent: true, metadata: token === undefined ? {} : { token } };
  const { key, rangeEnd } = prefixRange(nodesPrefix());
  const [{ members }, { kvs }] = await Promise.all([
    channels.callUnary(member, CLUSTER.MemberList, {}, options),
    channels.callUnary(member, KV.Range, { key, rangeEnd, serializable: true }, options),
  ]);
  const registered = kvs.flatMap((entry): NodeRegistration[] => {
    try {
      const node = nodeCodec.decode(entry);
      // Permissions protect only the key. A worker that posed as another service in the value would receive the user's token.
      return entry.key.equals(nodeKey(node.service, node.nodeId)) ? [node] : [];
    } catch {
      return []; // Every node logs a damaged registration, and the doctor reports those lines.
    }
  });
  const names = members.map(({ name, peerURLs }) => name || peerURLs.join(','));
  const cutOff = await cutOffMembers(members, registered, { channels, endpoints, token });
  const nodes = [
    ...registered.map(({ service, nodeId, address, httpAddress, full }) => ({
      service,
      nodeId,
      address,
      httpAddress,
      full,
    })),
    ...cutOff.map(({ service, nodeId, address, isPeerAddress }) =>
      isPeerAddress ? { service, nodeId, answersPeers: true } : { service, nodeId, address },
    ),
    ...names.map((nodeId) => ({ service: 'consensus', nodeId }) as const),
  ];
  return { nodes, links: brokenLinks([...registered, ...cutOff]), sick: sickMachines(registered) };
}

/** Leaves out the shards without a running majority, which have a finding of their own, and the children of splits, which have no keys yet. */
function shardsToProbe(store: SpannedState): number[] {
  const roster = new Roster(store);
  const children = new Set(splitsOf(store).map(({ child }) => child));
  return store.shards
    .filter(({ report }) => roster.hasMajority(votersOf(report)) && !children.has(report.shard))
    .map(({ report }) => report.shard);
}

/** Takes a timestamp, and returns its distance from the time of the call on this machine's clock. */
async function timestampOffsetMs(member: string, channels: Channels, token: string | undefined): Promise<number> {
  const options = { deadlineMs: DEADLINE_MS, idempotent: true, metadata: token === undefined ? {} : { token } };
  const askedMs = Date.now();
  const { timestamp } = await channels.callUnary(member, ORACLE.GetTimestamp, {}, options);
  const timeMs = Number(BigInt(timestamp) >> LOGICAL_BITS);
  return timeMs < askedMs ? timeMs - askedMs : Math.max(0, timeMs - Date.now());
}

async function readState({ etcd: coordination }: Client, target: Target, channels: Channels): Promise<Coordination> {
  try {
    const [{ settings, nodes, running, shards, descriptors }, alarms] = await Promise.all([
      readStoreState(coordination),
      readAlarms(coordination),
    ]);
    return {
      state: 'available',
      store: { settings, nodes, running, shards, descriptors: descriptors.map(withoutKeys) },
      alarms,
    };
  } catch (error) {
    return failureAfter(error, target, channels);
  }
}

/** Explains a failed call to members that seemed to work. A member notices the loss of its majority only after some seconds. */
async function failureAfter(error: unknown, target: Target, channels: Channels): Promise<Coordination> {
  const examiner = new Examiner(channels, target);
  const members = await Promise.all(target.endpoints.map((address) => examiner.health(address)));
  const running = members.filter((member) => member.down === undefined);
  const lacksMajority = running.length > 0 && !running.some(({ serving }) => serving);
  return lacksMajority ? { state: 'no-majority' } : { state: 'failed', reason: (error as Error).message };
}

/** The ends of an ordered span are users' data, which must stay out of a report. */
function withoutKeys(descriptor: SpanPlacement): SpanPlacement {
  return slotsOf(descriptor) === undefined ? { ...descriptor, ...ORDERED_SPAN } : descriptor;
}

function storageNodesOf({ nodes }: StoreState): KnownNode[] {
  return nodes.filter(({ state }) => state !== 'removed').map(({ nodeId }) => ({ service: 'storage-shard', nodeId }));
}

/** Keeps the first entry of each node, and sorts the nodes by service and id. */
function distinct(nodes: readonly KnownNode[]): KnownNode[] {
  return SERVICES.flatMap((service) =>
    nodes
      .filter((node) => node.service === service)
      .filter((node, index, all) => all.findIndex(({ nodeId }) => nodeId === node.nodeId) === index)
      .sort((a, b) => a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true })),
  );
}
