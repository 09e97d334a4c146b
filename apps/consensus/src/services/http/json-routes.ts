import type { ServiceName } from '@synod/messages';
import type { GrpcServer } from '@synod/rpc';

/** URL path prefixes of the JSON API. etcd 3.3 uses `/v3beta/` instead of `/v3/`. */
const PREFIXES = ['/v3/', '/v3beta/'];

/**
 * URLs of etcd's JSON gateway, by service and method. Some methods have an older URL, too.
 * Source: etcd, options `google.api.http` in rpc.proto, v3lock.proto and v3election.proto.
 */
const URLS: Readonly<Partial<Record<ServiceName, Readonly<Record<string, string | readonly string[]>>>>> = {
  'etcdserverpb.KV': {
    Range: 'kv/range',
    Put: 'kv/put',
    DeleteRange: 'kv/deleterange',
    Txn: 'kv/txn',
    Compact: 'kv/compaction',
  },
  'etcdserverpb.Watch': { Watch: 'watch' },
  'etcdserverpb.Lease': {
    LeaseGrant: 'lease/grant',
    LeaseRevoke: ['lease/revoke', 'kv/lease/revoke'],
    LeaseKeepAlive: 'lease/keepalive',
    LeaseTimeToLive: ['lease/timetolive', 'kv/lease/timetolive'],
    LeaseLeases: ['lease/leases', 'kv/lease/leases'],
  },
  'etcdserverpb.Cluster': {
    MemberAdd: 'cluster/member/add',
    MemberRemove: 'cluster/member/remove',
    MemberUpdate: 'cluster/member/update',
    MemberList: 'cluster/member/list',
    MemberPromote: 'cluster/member/promote',
  },
  'etcdserverpb.Maintenance': {
    Alarm: 'maintenance/alarm',
    Status: 'maintenance/status',
    Defragment: 'maintenance/defragment',
    Hash: 'maintenance/hash',
    HashKV: 'maintenance/hashkv',
    Snapshot: 'maintenance/snapshot',
    MoveLeader: 'maintenance/transfer-leadership',
    Downgrade: 'maintenance/downgrade',
  },
  'etcdserverpb.Auth': {
    AuthEnable: 'auth/enable',
    AuthDisable: 'auth/disable',
    AuthStatus: 'auth/status',
    Authenticate: 'auth/authenticate',
    UserAdd: 'auth/user/add',
    UserGet: 'auth/user/get',
    UserList: 'auth/user/list',
    UserDelete: 'auth/user/delete',
    UserChangePassword: 'auth/user/changepw',
    UserGrantRole: 'auth/user/grant',
    UserRevokeRole: 'auth/user/revoke',
    RoleAdd: 'auth/role/add',
    RoleGet: 'auth/role/get',
    RoleList: 'auth/role/list',
    RoleDelete: 'auth/role/delete',
    RoleGrantPermission: 'auth/role/grant',
    RoleRevokePermission: 'auth/role/revoke',
  },
  'v3lockpb.Lock': { Lock: 'lock/lock', Unlock: 'lock/unlock' },
  'v3electionpb.Election': {
    Campaign: 'election/campaign',
    Proclaim: 'election/proclaim',
    Leader: 'election/leader',
    Observe: 'election/observe',
    Resign: 'election/resign',
  },
};

/** Serves etcd's API in JSON. The gRPC services must already be added to the server. */
export function addJsonRoutes(server: Pick<GrpcServer, 'addJson'>): void {
  for (const [service, methods] of Object.entries(URLS)) {
    for (const [method, urls] of Object.entries(methods)) {
      for (const url of [urls].flat()) {
        // A client of a watch sends its request and then only listens.
        const options = { outlivesRequest: method === 'Watch' };
        for (const prefix of PREFIXES) server.addJson(`${prefix}${url}`, `/${service}/${method}`, options);
      }
    }
  }
}
