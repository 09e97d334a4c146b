import { randomUUID } from 'node:crypto';
import { RESTORE_MARKERS, serviceDefinition } from '@synod/messages';
import { type CoordinationRecord, type EtcdCoordination, RESERVED_PREFIX, type StoreSettings } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { prefixEnd, SynodError } from '@synod/runtime';

/** Outcome for the keys, or for the users and roles. A cluster that has some of its own receives none. */
export interface RestoredKind {
  count: number;
  readonly leftOut: boolean;
}

/** Thing in a backup that a cluster would not receive. */
interface LeftOut {
  readonly kind: 'key' | 'user' | 'role';
  readonly name: string;
}

export interface RestoredCoordination {
  readonly keys: RestoredKind;
  /** Users other than `root`, which every secure cluster has. */
  readonly users: RestoredKind;
  readonly roles: RestoredKind;
  quotaCount: number;
  hasSettings: boolean;
}

const { AuthStatus, RoleAdd, RoleGrantPermission, RoleList, RoleGet, UserAdd, UserGet, UserGrantRole, UserList } =
  serviceDefinition('etcdserverpb.Auth');
const { Put, DeleteRange, Txn } = serviceDefinition('etcdserverpb.KV');
const { LeaseGrant } = serviceDefinition('etcdserverpb.Lease');
const { RaiseRevision } = serviceDefinition('synod.consensus.v1.Backup');
const { ChangeSettings, SetQuota } = serviceDefinition('synod.consensus.v1.StoreAdmin');

const ROOT = 'root';
/** Key that exists while a restore is unfinished. Its value lists the kinds that were empty at the start. */
const MARKER = Buffer.from(RESTORE_MARKERS.coordination);
const ZERO = Buffer.of(0);
/** Limits on one transaction, below the defaults of the members. */
const BATCH = { keys: 100, bytes: 512 * 1024 } as const;

/**
 * Writes the keys, users, roles, quotas and settings of a backup into a running cluster. Never mixes keys or users with the cluster's own:
 * an old backup would bring back deleted keys and revoked rights. Every step may be repeated.
 */
export class CoordinationRestore {
  private constructor(
    private readonly etcd: EtcdCoordination,
    private readonly empty: readonly string[],
  ) {}

  /** Looks at the cluster, and writes nothing. @throws {SynodError} `permission-denied` without the role `root` */
  static async plan(etcd: EtcdCoordination): Promise<CoordinationRestore> {
    const [{ users }, { roles }] = [await etcd.read(UserList, {}), await etcd.read(RoleList, {})];
    const [marker] = (await etcd.range(MARKER)).entries;
    if (marker !== undefined) return new CoordinationRestore(etcd, marker.value.toString().split(' '));
    const others = [await etcd.range(ZERO, RESERVED_PREFIX, 1), await etcd.range(prefixEnd(RESERVED_PREFIX)!, ZERO, 1)];
    return new CoordinationRestore(etcd, [
      ...(others.every(({ entries }) => entries.length === 0) ? ['keys'] : []),
      ...([...users, ...roles].every((name) => name === ROOT) ? ['users'] : []),
    ]);
  }

  /** Reports whether the cluster has keys, or users or roles, of its own. */
  hasOwn(kind: 'keys' | 'users'): boolean {
    return !this.empty.includes(kind);
  }

  /** Reports whether the saved cluster checked its users, and this one does not. */
  async wouldExpose(records: AsyncIterable<CoordinationRecord>): Promise<boolean> {
    for await (const record of records)
      if (record.kind === 'authentication') return record.enabled && !(await this.etcd.read(AuthStatus, {})).enabled;
    return false;
  }

  /**
   * Returns the first key, user or role that `run` would leave out, and that the cluster does not have alike. A cluster that was created
   * from the backup's snapshot has all of them.
   */
  async firstLeftOut(records: AsyncIterable<CoordinationRecord>): Promise<LeftOut | undefined> {
    let batch: CoordinationRecord[] = [];
    for await (const record of records) {
      if (this.empty.includes(record.kind === 'key' ? 'keys' : 'users')) continue;
      if (batch.push(record) < BATCH.keys) continue;
      const lacking = await this.firstLacking(batch);
      if (lacking !== undefined) return lacking;
      batch = [];
    }
    return this.firstLacking(batch);
  }

  /** @param revision revision from which the cluster goes on */
  async run(records: AsyncIterable<CoordinationRecord>, revision: bigint): Promise<RestoredCoordination> {
    const { etcd, empty } = this;
    const kind = (name: string): RestoredKind => ({ count: 0, leftOut: !empty.includes(name) });
    const restored = {
      keys: kind('keys'),
      users: kind('users'),
      roles: kind('users'),
      quotaCount: 0,
      hasSettings: false,
    };
    const { keys, users, roles } = restored;
    await etcd.write(Put, { key: MARKER, value: Buffer.from(empty.join(' ')) });
    await etcd.write(RaiseRevision, { revision: String(revision) });
    const batch = new KeyBatch(etcd);
    for await (const record of records) {
      switch (record.kind) {
        case 'authentication':
          break;
        case 'role':
          if (record.name !== ROOT) roles.count++;
          if (!roles.leftOut) await this.addRole(record);
          break;
        case 'user':
          if (record.name !== ROOT) users.count++;
          if (!users.leftOut) await this.addUser(record);
          break;
        case 'lease':
          if (!keys.leftOut)
            await etcd.write(LeaseGrant, { ID: record.id, TTL: record.ttlSeconds }).catch(unless('already exists'));
          break;
        case 'settings':
          await etcd.write(ChangeSettings, portable(record.settings));
          restored.hasSettings = true;
          break;
        case 'quota':
          await etcd.write(SetQuota, { namespace: record.namespace, bytes: record.bytes });
          restored.quotaCount++;
          break;
        case 'key':
          keys.count++;
          if (!keys.leftOut) await batch.add(record);
      }
    }
    await batch.flush();
    await etcd.write(DeleteRange, { key: MARKER });
    return restored;
  }

  private async firstLacking(records: readonly CoordinationRecord[]): Promise<LeftOut | undefined> {
    const lacking = await Promise.all(records.map((record) => this.lacking(record)));
    return lacking.find((each) => each !== undefined);
  }

  /** Names a record unless the cluster has it. Passwords cannot be compared, and a key with a lease may have expired. */
  private async lacking(record: CoordinationRecord): Promise<LeftOut | undefined> {
    const { etcd } = this;
    if (record.kind === 'key' && record.lease === '0') {
      const key = Buffer.from(record.key, 'base64');
      const [entry] = (await etcd.range(key)).entries;
      if (entry?.value.toString('base64') !== record.value)
        return { kind: 'key', name: JSON.stringify(key.toString()) };
    } else if (record.kind === 'user' && record.name !== ROOT) {
      const user = await etcd.read(UserGet, { name: record.name }).catch(unless('not found'));
      if (!user || !haveSameItems(user.roles, record.roles)) return { kind: 'user', name: record.name };
    } else if (record.kind === 'role' && record.name !== ROOT) {
      const role = await etcd.read(RoleGet, { role: record.name }).catch(unless('not found'));
      const held = role?.perm.map(({ permType, key, rangeEnd }) =>
        [permType, key.toString('base64'), rangeEnd.toString('base64')].join(),
      );
      const saved = record.permissions.map(({ permType, key, rangeEnd }) => [permType, key, rangeEnd].join());
      if (held === undefined || !haveSameItems(held, saved)) return { kind: 'role', name: record.name };
    }
    return undefined;
  }

  private async addRole({ name, permissions }: CoordinationRecord & { kind: 'role' }): Promise<void> {
    await this.etcd.write(RoleAdd, { name }).catch(unless('already exists'));
    for (const perm of permissions) await this.etcd.write(RoleGrantPermission, { name, perm });
  }

  private async addUser({ name, passwordHash, roles }: CoordinationRecord & { kind: 'user' }): Promise<void> {
    // A member that ignores the hash must not create a user whose password is empty.
    const password = randomUUID();
    const login =
      passwordHash === undefined ? { options: { noPassword: true } } : { password, hashedPassword: btoa(passwordHash) };
    await this.etcd.write(UserAdd, { name, ...login }).catch(unless('already exists'));
    for (const role of roles) await this.etcd.write(UserGrantRole, { user: name, role });
  }
}

/** Keys that wait for one transaction. A key that exists keeps its value, because a client has written it since the restore began. */
class KeyBatch {
  private records: (CoordinationRecord & { kind: 'key' })[] = [];
  private bytes = 0;

  constructor(private readonly etcd: EtcdCoordination) {}

  async add(record: CoordinationRecord & { kind: 'key' }): Promise<void> {
    const bytes = 2 * record.key.length + record.value.length;
    // Locks and elections order their keys by revision, so each key with a lease needs a revision of its own.
    const alone = record.lease !== '0';
    if (alone || this.records.length === BATCH.keys || this.bytes + bytes > BATCH.bytes) await this.flush();
    this.records.push(record);
    this.bytes += bytes;
    // A short lease may have expired during the restore, as it would have in the saved cluster.
    if (alone) await this.flush().catch(unless('lease not found'));
  }

  async flush(): Promise<void> {
    const { records } = this;
    [this.records, this.bytes] = [[], 0];
    if (records.length > 0) await this.insert(records);
  }

  private async insert(records: KeyBatch['records']): Promise<void> {
    const { succeeded } = await this.etcd.write(Txn, {
      compare: records.map(({ key }) => ({ key, target: 'VERSION', result: 'EQUAL', version: 0 }) as const),
      success: records.map(({ key, value, lease }) => ({ requestPut: { key, value, lease } })),
    });
    if (!succeeded && records.length > 1) for (const record of records) await this.insert([record]);
  }
}

/** Returns the settings that hold on any machines. The number of replicas, the leader zone and a pause belong to the saved ones. */
function portable({
  moveBytesPerSecond,
  graceMs,
  retentionMs,
  splitBytes,
  splitLoad,
  slowQueryMs,
}: StoreSettings): object {
  const all = { moveBytesPerSecond, graceMs, retentionMs, splitBytes, splitLoad, slowQueryMs };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

function haveSameItems(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((item) => others.includes(item));
}

/** Returns a handler that ignores one of etcd's refusals. */
function unless(ending: string): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof SynodError) || statusOf(error)?.details.endsWith(ending) !== true) throw error;
  };
}
