import { Rights } from '@synod/access';
import { integerFromWire, Namespace } from '@synod/messages';
import {
  forgetBackup,
  recordBackup,
  setFence,
  setQuota,
  type SettingsChange,
  STORE_VERSION,
  StoreAdmin,
} from '@synod/metadata';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { Security } from '../auth/security';
import { rightsOf } from '../cluster/resolve-user';
import { callerOf } from './guards/caller-of';
import type { ServedMember } from './member';
import type { OlderClients } from './older-clients';

type Handlers = Required<ServiceHandlers<'synod.consensus.v1.StoreAdmin'>>;

interface AdminParts {
  readonly olderClients?: OlderClients | undefined;
  /** Present in a secure cluster. In any other, the store has no rights. */
  readonly security?: Security | undefined;
}

/** Serves the gRPC service `StoreAdmin`, with which operators change the nodes and settings of the store. */
export function storeAdminService(member: ServedMember, { olderClients, security }: AdminParts = {}): Handlers {
  const { node } = member;
  const admin = new StoreAdmin(node.coordination);
  const members = (): { nodeId: string; address: string }[] =>
    [...node.membership.addresses].map(([nodeId, address]) => ({ nodeId, address }));
  return {
    DrainNode: ({ nodeId }) => admin.drain(nodeId).then(() => ({})),
    UndrainNode: ({ nodeId }) => admin.undrain(nodeId).then(() => ({})),
    CordonNodes: ({ names }) => admin.cordon(names, members()).then(() => ({})),
    UncordonNodes: ({ names }) => admin.uncordon(names, members()).then(() => ({})),
    RemoveNode: ({ nodeId }) => admin.remove(nodeId).then(() => ({})),
    ChangeSettings: (request) => admin.changeSettings(settingsChangeOf(request)).then(() => ({})),
    SplitShard: async ({ shard, slot }) => {
      node.upgrade.checkRaised();
      return { child: await admin.split(shard, slot) };
    },
    SetQuota: async ({ namespace, bytes }) => {
      node.upgrade.checkRaised();
      await setQuota(node.coordination, namespace, integerFromWire(bytes, 'bytes', 0));
      return {};
    },
    RemoveQuota: ({ namespace }) => setQuota(node.coordination, namespace, undefined).then(() => ({})),
    FenceNamespace: async ({ namespace, lift }, context) => {
      if (security !== undefined) await checkMayDrop(member, context, Namespace.of(namespace, 'namespace'));
      return { wasFenced: (await setFence(node.coordination, namespace, lift ? 'lifted' : 'raised')) === 'raised' };
    },
    FinalizeUpgrade: async () => {
      const members = node.members.flatMap(({ nodeId }) => nodeId ?? []);
      await admin.finalizeUpgrade(members, await olderClients?.obstacle(node));
      return { storeVersion: STORE_VERSION };
    },
    RecordBackup: async ({ place, host, followed, momentMs, followerId, silentRevision, leaves }) => {
      const busyRevision = await recordBackup(node.coordination, {
        kind: followed ? 'follow' : 'save',
        place,
        host,
        momentMs: integerFromWire(momentMs, 'moment_ms', 0) || undefined,
        followerId: followerId || undefined,
        silentRevision: BigInt(silentRevision),
        leaves,
      });
      return { busyRevision: String(busyRevision) };
    },
    ForgetBackup: ({ place }) => forgetBackup(node.coordination, place).then(() => ({})),
  };
}

/** @throws {SynodError} `permission-denied` unless the caller could delete all keys and collections of the namespace */
async function checkMayDrop(member: ServedMember, context: CallContext, namespace: Namespace): Promise<void> {
  const { host } = member;
  await host.readBarrier();
  const { root, rights } = await member.answer(context, async () => {
    const authority = await host.gatekeeper.authorityOf(callerOf(context));
    if (authority.kind !== 'user') return { root: false, rights: [] };
    return host.gatekeeper.check(authority, (all, store) => rightsOf(all, store, authority.name));
  });
  const own = root ? Rights.ALL : new Rights(rights);
  const prefixes = [namespace.keys.bytes, namespace.collections];
  if (prefixes.every((prefix) => own.allows('read', prefix) && own.allows('write', prefix))) return;
  throw new SynodError(
    'permission-denied',
    `a drop needs all rights to its namespace; grant them with "synod role grant ROLE --namespace ${namespace.name}"`,
  );
}

/** Converts a `ChangeSettings` request to a settings change. Includes only the fields that the request sets. */
export function settingsChangeOf(request: Parameters<Handlers['ChangeSettings']>[0]): SettingsChange {
  const { paused, replicas, moveBytesPerSecond, graceMs, retentionMs, leaderZone, splitBytes, splitLoad } = request;
  return {
    ...(paused !== undefined && { paused }),
    ...(replicas !== undefined && { replicas }),
    ...(moveBytesPerSecond !== undefined && {
      moveBytesPerSecond: integerFromWire(moveBytesPerSecond, 'move_bytes_per_second', 0),
    }),
    ...(graceMs !== undefined && { graceMs: integerFromWire(graceMs, 'grace_ms', 0) }),
    ...(retentionMs !== undefined && { retentionMs: integerFromWire(retentionMs, 'retention_ms', 0) }),
    ...(leaderZone !== undefined && { leaderZone: leaderZone || undefined }),
    ...(splitBytes !== undefined && { splitBytes: integerFromWire(splitBytes, 'split_bytes', 0) }),
    ...(splitLoad !== undefined && { splitLoad: integerFromWire(splitLoad, 'split_load', 0) }),
    ...(request.slowQueryMs !== undefined && { slowQueryMs: integerFromWire(request.slowQueryMs, 'slow_query_ms', 0) }),
  };
}
