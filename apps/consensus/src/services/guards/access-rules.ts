import type { ServiceTypes } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import type { Gatekeeper } from '../../auth/gatekeeper';
import { callerOf } from './caller-of';
import { intercepted } from './interception';
import { asStatus } from '../member';

/** Permission that a caller needs for a method while authentication is enabled. */
export type AccessRule =
  /** Access rule for methods that anyone may call. These methods expose no keys and change nothing. */
  | 'open'
  /** Access rule for methods that any user with a valid token may call. */
  | 'user'
  /** Access rule for methods that require the root role. */
  | 'administrator'
  /** Access rule for methods whose required permission depends on the content of the request. */
  | 'by-permission';

/** Name of a gRPC service that clients may call. */
export type ServedService =
  | 'etcdserverpb.KV'
  | 'etcdserverpb.Watch'
  | 'etcdserverpb.Lease'
  | 'etcdserverpb.Cluster'
  | 'etcdserverpb.Maintenance'
  | 'etcdserverpb.Auth'
  | 'v3lockpb.Lock'
  | 'v3electionpb.Election'
  | 'synod.consensus.v1.Access'
  | 'synod.consensus.v1.StoreAdmin'
  | 'synod.consensus.v1.TimestampOracle'
  | 'synod.consensus.v1.KvStream'
  | 'synod.consensus.v1.Tunnel'
  | 'synod.consensus.v1.Watchers'
  | 'synod.node.v1.Node'
  | 'synod.trace.v1.Trace';

type Rules = { readonly [Service in ServedService]: { readonly [Method in keyof ServiceTypes[Service]]: AccessRule } };

/** Access rule of every method. A secure cluster adds the rules of secure-calls.ts. */
export const ACCESS_RULES = {
  'etcdserverpb.KV': {
    Range: 'by-permission',
    Put: 'by-permission',
    DeleteRange: 'by-permission',
    Txn: 'by-permission',
    // `Compact` needs the root role. Members check this when they apply the command.
    Compact: 'by-permission',
  },
  'etcdserverpb.Watch': { Watch: 'by-permission' },
  'etcdserverpb.Lease': {
    LeaseGrant: 'by-permission',
    LeaseRevoke: 'by-permission',
    LeaseKeepAlive: 'by-permission',
    LeaseTimeToLive: 'by-permission',
    LeaseLeases: 'by-permission',
  },
  'etcdserverpb.Cluster': {
    // Clients call `MemberList` to find the other members.
    MemberList: 'user',
    MemberAdd: 'administrator',
    MemberRemove: 'administrator',
    MemberUpdate: 'administrator',
    MemberPromote: 'administrator',
  },
  'etcdserverpb.Maintenance': {
    // Every user may list alarms, as health checks do. To raise or clear an alarm, a user needs the root role, which is checked when the
    // command is applied.
    Alarm: 'user',
    Status: 'administrator',
    Defragment: 'administrator',
    Hash: 'administrator',
    HashKV: 'administrator',
    Snapshot: 'administrator',
    MoveLeader: 'administrator',
    Downgrade: 'administrator',
  },
  'etcdserverpb.Auth': {
    AuthEnable: 'by-permission',
    AuthDisable: 'by-permission',
    // Clients call `AuthStatus` to find out whether they must log in.
    AuthStatus: 'open',
    Authenticate: 'open',
    UserAdd: 'by-permission',
    UserGet: 'by-permission',
    UserList: 'by-permission',
    UserDelete: 'by-permission',
    UserChangePassword: 'by-permission',
    UserGrantRole: 'by-permission',
    UserRevokeRole: 'by-permission',
    RoleAdd: 'by-permission',
    RoleGet: 'by-permission',
    RoleList: 'by-permission',
    RoleDelete: 'by-permission',
    RoleGrantPermission: 'by-permission',
    RoleRevokePermission: 'by-permission',
  },
  // Locks and elections are stored as keys, so the caller needs permissions for these keys.
  'v3lockpb.Lock': { Lock: 'by-permission', Unlock: 'by-permission' },
  'v3electionpb.Election': {
    Campaign: 'by-permission',
    Proclaim: 'by-permission',
    Leader: 'by-permission',
    Observe: 'by-permission',
    Resign: 'by-permission',
  },
  // Only a secure cluster serves this service, and only to nodes.
  'synod.consensus.v1.Access': { Resolve: 'administrator' },
  'synod.consensus.v1.StoreAdmin': {
    DrainNode: 'administrator',
    UndrainNode: 'administrator',
    RemoveNode: 'administrator',
    ChangeSettings: 'administrator',
    SplitShard: 'administrator',
    FinalizeUpgrade: 'administrator',
    RecordBackup: 'administrator',
    ForgetBackup: 'administrator',
  },
  // Everybody may get timestamps, because a timestamp reveals no data.
  'synod.consensus.v1.TimestampOracle': { Exchange: 'open', GetTimestamp: 'open' },
  // Each request in the stream follows the rule of the same request as a single call.
  'synod.consensus.v1.KvStream': { Exchange: 'by-permission' },
  // The node at the other end checks the caller again.
  'synod.consensus.v1.Tunnel': { ListNodes: 'user', Relay: 'user' },
  'synod.consensus.v1.Watchers': { ListWatches: 'administrator' },
  'synod.node.v1.Node': { GetVitals: 'administrator', GetLog: 'administrator', GetSettings: 'administrator' },
  // A user sees only the steps of their own calls.
  'synod.trace.v1.Trace': { GetStory: 'user' },
} as const satisfies Rules;

/**
 * Wraps each handler of a service in an access check.
 * @returns the wrapped handlers
 */
export function guarded<Name extends ServedService, Handlers extends ServiceHandlers<Name>>(
  name: Name,
  handlers: Handlers,
  gatekeeper: Gatekeeper,
): Handlers {
  const rules: Readonly<Record<string, AccessRule>> = ACCESS_RULES[name];
  return intercepted<Name, Handlers>(name, handlers, (method) => {
    const rule = rules[method];
    if (rule === 'open' || rule === 'by-permission') return undefined;
    return (_, context) => ({ before: () => demandAccess(gatekeeper, rule, context) });
  });
}

/** Access rule to check before the handler runs. A method without a rule (`undefined`) needs the root role. */
type DemandedRule = 'user' | 'administrator' | undefined;

async function demandAccess(gatekeeper: Gatekeeper, rule: DemandedRule, context: CallContext): Promise<void> {
  if (!gatekeeper.enabled) return;
  try {
    await gatekeeper.require(callerOf(context), (authorities, store, authority) =>
      rule === 'user'
        ? authorities.refuseAnonymous(store, authority)
        : authorities.refuseAdministration(store, authority),
    );
  } catch (error) {
    throw asStatus(error);
  }
}
