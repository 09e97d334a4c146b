import { type BackupFolder, type CoordinationMoment, type Manifest, readSnapshot } from '@synod/backup';
import { serviceDefinition } from '@synod/messages';
import { type CoordinationRecord, quotaLimitKey, setQuota } from '@synod/metadata';
import { prefixEnd, SynodError } from '@synod/runtime';
import { DatabaseReader } from '../../../../apps/consensus/src/snapshot/bbolt/reader';
import { recordsOf } from '../../../../apps/consensus/src/snapshot/snapshot-export';
import { Broken } from '../broken';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';

const { UserAdd, UserDelete, UserList } = serviceDefinition('etcdserverpb.Auth');
const { Compact } = serviceDefinition('etcdserverpb.KV');
const PREFIX = Buffer.from('saved/');
const KEY_COUNT = 4;
const LEASE_SECONDS = 600;
/** Namespace that no workload uses. */
const NAMESPACE = 'saved';

/** Keys, users and quota at one timestamp, as sorted lines. */
export interface CoordinationSample {
  readonly ts: bigint;
  readonly lines: readonly string[];
}

/**
 * Workload that changes coordination keys, leases, users and a quota, and reads them before and after it takes a timestamp. If both reads
 * agree, they are the state at that timestamp. It is the model of the coordination service in a backup.
 */
export class CoordinationSamples implements Workload {
  readonly name = 'samples of the coordination service';
  readonly clients = 1;
  readonly taken: CoordinationSample[] = [];
  private count = 0;

  /** @param service returns a client that may write the cluster's own keys */
  constructor(
    private readonly context: WorkloadContext,
    private readonly service: () => ClientHost['coordination'] | undefined,
  ) {}

  step(host: ClientHost): Promise<void> {
    return counted(
      this.context,
      this.change(host).then(() => this.sample(host)),
    );
  }

  check(): [] {
    return [];
  }

  async sample(host: ClientHost): Promise<void> {
    const lines = await read(host);
    const ts = await host.timestamps.next();
    if ((await read(host)).join() === lines.join()) this.taken.push({ ts, lines });
  }

  /** Changes a key twice, and compacts the history. */
  async compact({ client: { etcd } }: ClientHost): Promise<void> {
    const put = { kind: 'put', key: Buffer.from('saved/compacted'), value: Buffer.alloc(0) } as const;
    await etcd.transaction({ compare: [], success: [put], failure: [] });
    await etcd.transaction({ compare: [], success: [{ kind: 'delete', key: put.key }], failure: [] });
    const { revision } = await etcd.transaction({ compare: [], success: [put], failure: [] });
    await etcd.write(Compact, { revision: String(revision) });
  }

  private async change({ client: { etcd }, random }: ClientHost): Promise<void> {
    const count = ++this.count;
    const [key, value] = [Buffer.from(`saved/${random.below(KEY_COUNT)}`), Buffer.from(String(count))];
    const write = (operation: Parameters<typeof etcd.transaction>[0]['success'][number]): Promise<unknown> =>
      etcd.transaction({ compare: [], success: [operation], failure: [] });
    switch (random.below(6)) {
      case 0:
        await write({ kind: 'put', key, value });
        return;
      case 1:
        await write({ kind: 'delete', key });
        return;
      case 2: {
        const lease = await etcd.grantLease(LEASE_SECONDS);
        await write({ kind: 'put', key, value, lease });
        return;
      }
      case 3:
        await etcd.write(UserAdd, { name: `user-${count}`, options: { noPassword: true } });
        return;
      case 4: {
        const [name] = (await etcd.read(UserList, {})).users;
        if (name !== undefined) await etcd.write(UserDelete, { name });
        return;
      }
      default: {
        const service = this.service();
        if (service === undefined) throw new SynodError('unavailable', 'no consensus member runs');
        // A member that stops meanwhile never answers, and the client must go on.
        setQuota(service, NAMESPACE, random.below(3) === 0 ? undefined : 1_000_000 + count).catch(() => undefined);
      }
    }
  }
}

async function read({ client: { etcd } }: ClientHost): Promise<string[]> {
  const { revision, entries } = await etcd.range(PREFIX, prefixEnd(PREFIX));
  const [quota] = (await etcd.range(quotaLimitKey(NAMESPACE))).entries;
  const { users } = await etcd.read(UserList, {});
  return [
    `revision ${revision}`,
    ...entries.map(
      ({ key, value, lease }) => `key ${key.toString()}=${value.toString()} ${lease} ${lease ? LEASE_SECONDS : ''}`,
    ),
    ...users.map((name) => `user ${name}`),
    ...(quota === undefined ? [] : [`quota ${(JSON.parse(quota.value.toString()) as { bytes: number }).bytes}`]),
  ].toSorted();
}

/** Returns a restored state in the form of a sample. */
export async function linesOf(
  moment: CoordinationMoment,
  folder: BackupFolder,
  { coordination }: Manifest,
): Promise<string[]> {
  if (coordination === undefined) throw new Broken('history', 'moment-equals-coordination', 'there is no snapshot');
  const file = Buffer.concat(await Array.fromAsync(readSnapshot(folder, coordination)));
  const database = new DatabaseReader({
    name: 'snapshot',
    size: file.length,
    read: (at, size) => file.subarray(at, at + size),
  });
  async function* ofSnapshot(): AsyncGenerator<CoordinationRecord> {
    yield* await Promise.resolve(recordsOf(database));
  }
  const lines = [`revision ${moment.revision}`];
  const ttls = new Map<string, string>();
  for await (const record of moment.records(ofSnapshot)) {
    if (record.kind === 'lease') ttls.set(record.id, record.ttlSeconds);
    if (record.kind === 'user') lines.push(`user ${record.name}`);
    if (record.kind === 'quota') lines.push(`quota ${record.bytes}`);
    if (record.kind === 'key')
      lines.push(`key ${atob(record.key)}=${atob(record.value)} ${record.lease} ${ttls.get(record.lease) ?? ''}`);
  }
  return lines.toSorted();
}
