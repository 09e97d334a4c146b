import { integerFromWire } from '@synod/messages';
import { forgetBackup, recordBackup, setQuota, type SettingsChange, STORE_VERSION, StoreAdmin } from '@synod/metadata';
import type { ServiceHandlers } from '@synod/rpc';
import type { ServedMember } from './member';
import type { OlderClients } from './older-clients';

type Handlers = Required<ServiceHandlers<'synod.consensus.v1.StoreAdmin'>>;

/** Serves the gRPC service `StoreAdmin`, with which operators change the nodes and settings of the store. */
export function storeAdminService({ node }: ServedMember, olderClients?: OlderClients): Handlers {
  const admin = new StoreAdmin(node.coordination);
  return {
    DrainNode: ({ nodeId }) => admin.drain(nodeId).then(() => ({})),
    UndrainNode: ({ nodeId }) => admin.undrain(nodeId).then(() => ({})),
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
