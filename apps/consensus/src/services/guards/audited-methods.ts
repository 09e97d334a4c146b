import type { ClientService } from '@synod/messages';
import type { ServiceHandlers } from '@synod/rpc';
import type { LogFields } from '@synod/runtime';
import { settingsChangeOf } from '../store-admin';

type Details<Handler> = Handler extends (request: infer Request, context: never) => unknown
  ? (request: Request) => LogFields | undefined
  : never;
type Table = {
  readonly [Name in ClientService]?: {
    readonly [Method in keyof ServiceHandlers<Name>]?: Details<ServiceHandlers<Name>[Method]>;
  };
};

/** Methods that are recorded in the audit log. Each method lists the fields to log, so no secret is logged by accident. */
const AUDITED: Table = {
  'etcdserverpb.Auth': {
    AuthEnable: () => ({}),
    AuthDisable: () => ({}),
    UserAdd: ({ name }) => ({ user: name }),
    UserDelete: ({ name }) => ({ user: name }),
    UserChangePassword: ({ name }) => ({ user: name }),
    UserGrantRole: ({ user, role }) => ({ user, role }),
    UserRevokeRole: ({ name, role }) => ({ user: name, role }),
    RoleAdd: ({ name }) => ({ role: name }),
    RoleDelete: ({ role }) => ({ role }),
    RoleGrantPermission: ({ name, perm }) => ({ role: name, ...(perm && { access: perm.permType, ...range(perm) }) }),
    RoleRevokePermission: (request) => ({ role: request.role, ...range(request) }),
  },
  'etcdserverpb.Cluster': {
    MemberAdd: ({ peerURLs, isLearner }) => ({ peerUrls: peerURLs.join(), learner: isLearner }),
    MemberRemove: ({ ID }) => member(ID),
    MemberUpdate: ({ ID, peerURLs }) => ({ ...member(ID), peerUrls: peerURLs.join() }),
    MemberPromote: ({ ID }) => member(ID),
  },
  'synod.consensus.v1.StoreAdmin': {
    DrainNode: ({ nodeId }) => ({ storageNode: nodeId }),
    CordonNodes: ({ names }) => ({ names: names.join(' ') }),
    UncordonNodes: ({ names }) => ({ names: names.join(' ') }),
    UndrainNode: ({ nodeId }) => ({ storageNode: nodeId }),
    RemoveNode: ({ nodeId }) => ({ storageNode: nodeId }),
    ChangeSettings: (request) => settingsChangeOf(request),
    SplitShard: ({ shard, slot }) => ({ shard, slot }),
    SetQuota: ({ namespace, bytes }) => ({ namespace, bytes }),
    RemoveQuota: ({ namespace }) => ({ namespace }),
    FinalizeUpgrade: () => ({}),
    ForgetBackup: ({ place }) => ({ place }),
  },
  // A follower reads changes every few seconds, so only its full backups are logged.
  'synod.consensus.v1.Backup': { TakeCut: () => ({}), RaiseRevision: () => ({}) },
  'etcdserverpb.Maintenance': {
    Alarm: ({ action, alarm, memberID }) =>
      action === 'GET' ? undefined : { change: action, alarm, ...member(memberID) },
    MoveLeader: ({ targetID }) => member(targetID),
    // A snapshot changes nothing, but contains all keys and password hashes.
    Snapshot: () => ({}),
  },
};

/** Returns the fields of a request for the audit log, or undefined if the request is not audited. */
export function auditDetails(service: ClientService, method: string, request: unknown): LogFields | undefined {
  const methods = AUDITED[service] as Record<string, (request: unknown) => LogFields | undefined> | undefined;
  return methods?.[method]?.(request);
}

function range({ key, rangeEnd }: { readonly key: Buffer; readonly rangeEnd: Buffer }): LogFields {
  return { key: key.toString(), rangeEnd: rangeEnd.toString() };
}

/** Formats a member's id in hexadecimal, as etcdctl does. */
function member(id: string): LogFields {
  return { member: BigInt(id).toString(16) };
}
