import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { type GrpcChannels, statusOf } from '@synod/rpc';
import type { TestCluster, TestMember } from './test-cluster';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');

const TESTDATA = path.join(__dirname, '../testdata');
/** Flags that make members truncate their logs after a few puts, so that a lagging member soon needs a snapshot. */
export const SMALL_LOG = ['--snapshot-count', '20', '--log-segment-bytes', '65536'];
const ROOT = { name: 'root', password: 'rootpw' };
const OVERWRITES = 120;
const bytes = (text: string): Buffer => Buffer.from(text);
const USER_KEYS = { key: bytes('a'), rangeEnd: bytes('{') };

/** Contents of a cluster as clients see them. Can be saved as JSON. */
export interface Contents {
  readonly revision: string;
  /** Keys, values and metadata at `revision`, one string for each key. */
  readonly keys: readonly string[];
  readonly earlier: { readonly revision: string; readonly keys: readonly string[] };
  /** Error message of a read at a compacted revision. */
  readonly compacted: string;
  /** Leases formatted as id, TTL and attached keys, such as `77 600 s: a,b`. */
  readonly leases: readonly string[];
  readonly authEnabled: boolean;
  /** Users with their roles, each as `user: roles`. */
  readonly users: readonly string[];
  readonly roles: readonly string[];
}

/** Client that writes test data to a cluster and reads it back, through one member. While authentication is enabled, the client acts as root. */
export class Keeper {
  private metadata: Readonly<Record<string, string>> = {};

  constructor(
    private readonly channels: GrpcChannels,
    private readonly member: Pick<TestMember, 'address'>,
  ) {}

  call<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output']> {
    return this.channels.callUnary(this.member.address, method, request, {
      deadlineMs: 20_000,
      metadata: this.metadata,
    });
  }

  async put(key: string, value: string, lease = '0'): Promise<void> {
    await this.call(KV.Put, { key: bytes(key), value: bytes(value), lease });
  }

  /** Writes every kind of data that a member stores on disk. */
  async fill(): Promise<void> {
    await this.call(LEASE.LeaseGrant, { ID: '77', TTL: '900000000' });
    await this.call(LEASE.LeaseGrant, { ID: '78', TTL: '800000000' });
    for (let index = 0; index < 10; index++) await this.put(`key-${index}`, `first-${index}`);
    await this.put('leased', '1', '77');
    await this.put('deleted', '1');
    const { header } = await this.call(KV.DeleteRange, { key: bytes('deleted') });
    await this.call(KV.Compact, { revision: header?.revision ?? '0', physical: true });
    const again = { requestPut: { key: bytes('key-0'), value: bytes('by a transaction') } };
    await this.call(KV.Txn, { success: [again, { requestDeleteRange: { key: bytes('key-9') } }] });
    await this.call(AUTH.UserAdd, ROOT);
    await this.call(AUTH.RoleAdd, { name: 'root' });
    await this.call(AUTH.UserGrantRole, { user: 'root', role: 'root' });
    await this.call(AUTH.UserAdd, { name: 'ann', password: 'annpw' });
    await this.call(AUTH.RoleAdd, { name: 'reader' });
    const perm = { permType: 'READ', key: bytes('key-'), rangeEnd: bytes('key.') } as const;
    await this.call(AUTH.RoleGrantPermission, { name: 'reader', perm });
    await this.call(AUTH.UserGrantRole, { user: 'ann', role: 'reader' });
  }

  /** Overwrites keys until the members truncate their logs. */
  async overwrite(): Promise<void> {
    for (let put = 0; put < OVERWRITES; put++) await this.put(`key-${put % 5}`, `${put}`.padEnd(1_500, '.'));
  }

  /** Adds a learner and then removes it, so that the log contains changes of the member list. */
  async changeMembers(): Promise<void> {
    const { member } = await this.call(CLUSTER.MemberAdd, { peerURLs: ['http://127.0.0.1:1'], isLearner: true });
    await this.call(CLUSTER.MemberRemove, { ID: member?.ID ?? '0' });
  }

  async enableAuth(): Promise<void> {
    await this.call(AUTH.AuthEnable, {});
    await this.authenticate();
  }

  /**
   * Reads the contents of the cluster.
   * @param revision revision to read; the present one by default
   */
  async contents(revision?: string): Promise<Contents> {
    const { enabled: authEnabled } = await this.call(AUTH.AuthStatus, {}).catch((error: unknown) => {
      // etcd 3.4 lacks this method. The tests always run etcd with authentication.
      if (statusOf(error)?.details.startsWith('unknown method') === true) return { enabled: true };
      throw error;
    });
    if (authEnabled) await this.authenticate();
    const now = revision ?? (await this.call(KV.Range, { key: bytes('a') })).header?.revision ?? '0';
    const before = String(BigInt(now) - 30n);
    const { leases } = await this.call(LEASE.LeaseLeases, {});
    const own = leases.map(({ ID }) => ID).filter((id) => BigInt(id) < 100n);
    const { users } = await this.call(AUTH.UserList, {});
    const { roles } = await this.call(AUTH.RoleList, {});
    return {
      revision: now,
      keys: await this.keysAt(now),
      earlier: { revision: before, keys: await this.keysAt(before) },
      compacted: await this.keysAt('2').then(
        () => 'read',
        (error: unknown) => statusOf(error)?.details ?? String(error),
      ),
      leases: await Promise.all(own.map((id) => this.lease(id))),
      authEnabled,
      users: await Promise.all(
        users.map(async (name) => `${name}: ${(await this.call(AUTH.UserGet, { name })).roles.join()}`),
      ),
      roles: await Promise.all(roles.map((role) => this.permissions(role))),
    };
  }

  private async authenticate(): Promise<void> {
    this.metadata = { token: (await this.call(AUTH.Authenticate, ROOT)).token };
  }

  private async keysAt(revision: string): Promise<string[]> {
    const { kvs } = await this.call(KV.Range, { ...USER_KEYS, revision });
    return kvs.map(
      ({ key, value, createRevision, modRevision, version, lease }) =>
        `${key.toString()}=${folded(value)} ${createRevision} ${modRevision} ${version} ${lease}`,
    );
  }

  private async lease(ID: string): Promise<string> {
    const { grantedTTL, TTL, keys } = await this.call(LEASE.LeaseTimeToLive, { ID, keys: true });
    if (BigInt(TTL) <= 0n) throw new Error(`lease ${ID} is over`);
    return `${ID} ${grantedTTL} s: ${keys.map(String).join()}`;
  }

  private async permissions(role: string): Promise<string> {
    const { perm } = await this.call(AUTH.RoleGet, { role });
    const each = perm.map(({ permType, key, rangeEnd }) => `${permType} ${key.toString()} ${rangeEnd.toString()}`);
    return `${role}: ${each.join()}`;
  }
}

/** Abbreviates a value by replacing its trailing dots with their count: `7....` becomes `7+4`. */
function folded(value: Buffer): string {
  return value.toString().replace(/\.+$/, (dots) => `+${dots.length}`);
}

/** Saved data folders of an earlier release, and their expected contents. */
export interface KeptFolders {
  readonly name: string;
  readonly members: number;
  readonly contents: Contents;
}

export function keptFolders(): KeptFolders[] {
  return readdirSync(TESTDATA)
    .filter((name) => name.endsWith('.json'))
    .map((name) => JSON.parse(readFileSync(path.join(TESTDATA, name), 'utf8')) as KeptFolders);
}

/** Unpacks saved data folders into a cluster that has not started. */
export function unpack({ name }: KeptFolders, { folder }: TestCluster): void {
  tar(['-xzf', path.join(TESTDATA, `${name}.tar.gz`), '-C', folder]);
}

/** Saves the data folders of a stopped cluster for later tests. Leaves out lock files, which are not part of the disk format. */
export function pack(kept: KeptFolders, { folder, members }: TestCluster): void {
  const names = members.map(({ id }) => id);
  const archive = path.join(TESTDATA, `${kept.name}.tar.gz`);
  tar(['--exclude=LOCK', '--sort=name', '--sparse', '-czf', archive, '-C', folder, ...names]);
  writeFileSync(path.join(TESTDATA, `${kept.name}.json`), `${JSON.stringify(kept, null, 2)}\n`);
}

function tar(args: readonly string[]): void {
  const { status, stderr } = spawnSync('tar', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`tar ${args.join(' ')}: ${stderr}`);
}
