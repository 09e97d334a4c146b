import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { permissionOf, type Right } from '@synod/access';
import { builtProgram, eventually, freePortBase, LoggedProcess } from '@synod/harness';
import { DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { encodeHolder, placeKey } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { prefixEnd, silentLog, UNLIMITED } from '@synod/runtime';
import { type Client, clientTracer, loadProgram, openClient } from '@synod/sdk';
import { isKind } from '../src/failure';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const KV = serviceDefinition('etcdserverpb.KV');
const LOCK = serviceDefinition('v3lockpb.Lock');

/** Password of each user that a test adds. */
export const PASSWORD = 'correct horse';

/** Test key that contains a control character, invalid UTF-8, markup and Chinese. `text` is the form that the console shows. */
export const ODD_KEY = {
  bytes: Buffer.concat([Buffer.from('odd/\0'), Buffer.from([0xff]), Buffer.from('<img src=x>&#?键')]),
  text: 'odd/\\x00\\xff<img src=x>&#?键',
};

/** Source of a test job that logs each record. It throws in line 6 for the value "rotten", which is skipped, and hangs on "wait". */
const JOB = `import { defineJob } from 'synod/jobs';
export default defineJob({
  onError: 'skip',
  async map({ value, emit }) {
    console.log('reading', value.slice(0, 20));
    if (value === 'rotten') throw new Error('this order is rotten');
    if (value === 'wait') await new Promise((resolve) => setTimeout(resolve, 3_600_000));
    emit(value.slice(0, 20), 1);
  },
  reduce: 'sum',
});
`;

/** Repeats a step of a test's setup until it succeeds. On an overloaded machine, a node that has just started may answer too late. */
export async function persistently<T>(step: () => Promise<T>): Promise<T> {
  const isPassing = (error: unknown): boolean => isKind(error, 'unavailable') || isKind(error, 'outcome-unknown');
  const done = await eventually('a step of the setup', () =>
    step().then(
      (result) => ({ result }),
      (error: Error) => (isPassing(error) ? undefined : Promise.reject(error)),
    ),
  );
  return done.result;
}

interface Ready {
  readonly console: string;
  readonly consoleLink: string;
  readonly consensus: string[];
  readonly storage: string[];
  readonly certsDir?: string;
}

/** Cluster of `synod up`, with a client that acts as root. */
export class ShownCluster {
  private readonly material: TlsMaterial | undefined;
  readonly channels: GrpcChannels;
  private readonly stopped = new AbortController();
  private outputs = 0;

  private constructor(
    readonly folder: string,
    readonly up: LoggedProcess,
    readonly ready: Ready,
    readonly client: Client,
  ) {
    this.material =
      ready.certsDir === undefined ? undefined : new TlsMaterial(clientTlsFiles(ready.certsDir, 'root'), silentLog);
    this.channels = new GrpcChannels({}, channelTls(this.material));
  }

  static freePortBase(): Promise<number> {
    const plan = (base: number) => planCluster({ ...DEFAULT_SHAPE, 'storage-shard': 4 }, fixedPorts(base));
    return freePortBase((base) => plan(base).processes.flatMap(({ ports }) => Object.values<number>({ ...ports })));
  }

  static async start(flags: readonly string[], portBase?: number): Promise<ShownCluster> {
    const folder = mkdtempSync(path.join(tmpdir(), 'synod-console-'));
    const place = [
      '--data',
      path.join(folder, 'data'),
      '--port-base',
      String(portBase ?? (await ShownCluster.freePortBase())),
    ];
    const env = { SYNOD_PARENT_PID: String(process.pid) };
    const up = new LoggedProcess('synod up', { program: builtProgram('cli'), flags: ['up', ...place, ...flags], env });
    const ready = JSON.parse(await up.logged('"ready":true')) as Ready;
    const tls = ready.certsDir === undefined ? undefined : clientTlsFiles(ready.certsDir, 'root');
    const client = await persistently(() => openClient({ endpoints: ready.consensus, tls }));
    await client.store.routing.ready();
    return new ShownCluster(folder, up, ready, client);
  }

  async addUser(name: string, right: Right | 'root'): Promise<void> {
    const { etcd: coordination } = this.client;
    const steps = [
      () => coordination.write(AUTH.UserAdd, { name, password: PASSWORD }),
      () => coordination.write(AUTH.RoleAdd, { name }),
      async () => right === 'root' || coordination.write(AUTH.RoleGrantPermission, { name, perm: permissionOf(right) }),
      () => coordination.write(AUTH.UserGrantRole, { user: name, role: right === 'root' ? right : name }),
    ];
    // A repeated step may find that its first attempt took effect.
    const unlessDone = (error: Error) => (error.message.endsWith('already exists') ? undefined : Promise.reject(error));
    for (const step of steps) await persistently<unknown>(step).catch(unlessDone);
  }

  /**
   * Writes test data: keys with several versions, a key with unusual bytes, and a 1 MiB value. Opens a watch, and creates a lock with one
   * waiter.
   */
  async populate(): Promise<{ holder: string; waiter: string }> {
    const { kv, etcd: coordination } = this.client;
    const huge = Buffer.alloc(2 ** 20, 'abc ');
    const orders = Array.from(
      { length: 30 },
      (_, index) => [`orders/${100 + index}`, index === 7 ? 'rotten' : `fruit ${index % 3}`] as const,
    );
    const rows = [...orders, ['slow/1', 'wait'], ['vault/gold', '42'], [ODD_KEY.bytes, huge]] as const;
    await Promise.all(rows.map(([key, value]) => persistently(() => kv.put(key, value))));
    for (const [key, value] of [
      ['config/colour', 'red'],
      ['config/colour', 'blue'],
      [ODD_KEY.bytes, huge],
    ] as const) {
      await persistently(() => coordination.write(KV.Put, { key: Buffer.from(key), value: Buffer.from(value) }));
    }
    const prefix = Buffer.from('config/');
    const ignore = (): void => undefined;
    coordination.watch(
      { key: prefix, rangeEnd: prefixEnd(prefix) ?? prefix, startRevision: 1n },
      { events: ignore, compacted: ignore },
    );
    const grant = () => coordination.grantLease(3_600);
    const [holder, waiter] = [await persistently(grant), await persistently(grant)];
    const lock = (lease: bigint) =>
      coordination.wait(
        LOCK.Lock,
        { name: Buffer.from('deploy'), lease: String(lease) },
        { ...UNLIMITED, signal: this.stopped.signal },
      );
    await lock(holder);
    lock(waiter).catch(ignore);
    const [name, since] = [Buffer.from('nightly'), new Date()];
    const place = {
      key: placeKey(name, holder, 1),
      value: encodeHolder({ host: '<b>build-7', pid: 4_711, since }),
      lease: String(holder),
    };
    await persistently(() => coordination.write(KV.Put, place));
    return { holder: holder.toString(16), waiter: waiter.toString(16) };
  }

  /** Fills a queue with three dead letters and a delayed message, and creates a schedule. */
  async populateQueues(name: string): Promise<void> {
    const { queues } = this.client;
    for (const to of ['ada', 'bob', 'cy']) await queues.enqueue(name, { to });
    await queues.enqueue(name, { to: 'dan' }, { delayMs: 3_600_000 });
    await queues.schedule('nightly', { cron: '0 3 1 1 *', timeZone: 'Asia/Shanghai', queue: 'reports' });
    const worker = queues.work(name, { attemptsMax: 1, onError: () => undefined }, () => {
      throw new Error('no mailbox <img src=x>');
    });
    await eventually('three dead letters', async () => (await queues.counts(name)).dead === 3);
    await worker.close();
  }

  /** Adds one dead letter for each error to an empty queue. The error is also its data. */
  async addDeadLetters(name: string, errors: readonly string[]): Promise<void> {
    const { queues } = this.client;
    await Promise.all(errors.map((error) => queues.enqueue(name, error)));
    const worker = queues.work<string>(
      name,
      { attemptsMax: 1, concurrency: 20, onError: () => undefined },
      ({ data }) => {
        throw new Error(data);
      },
    );
    await eventually('the dead letters', async () => (await queues.counts(name)).dead === errors.length);
    await worker.close();
  }

  /** Makes calls as root, with a trace id. */
  async trace(id: string, work: (client: Client) => Promise<unknown>): Promise<void> {
    const { consensus: endpoints, certsDir } = this.ready;
    const tls = certsDir === undefined ? undefined : clientTlsFiles(certsDir, 'root');
    await using client = await persistently(() => openClient({ endpoints, tls, tracer: clientTracer() }));
    await client.trace(id, () => work(client));
  }

  /** Submits the test job over a prefix of the store, and returns the job's id. */
  submit(prefix: string): Promise<string> {
    return this.submitSource(JOB, `store:${prefix}`);
  }

  async submitSource(source: string, input: string, splitBytes?: number): Promise<string> {
    const file = path.join(this.folder, 'orders.ts');
    writeFileSync(file, source);
    const output = `store:totals/${this.outputs++}/`;
    return this.client.masters.submit({ program: await loadProgram(file), input, output, splitBytes });
  }

  /** Stops the cluster, and returns the exit code of `synod up`. */
  async stop(): Promise<number | null> {
    this.stopped.abort();
    for (const client of [this.channels, this.material]) client?.close();
    await this.client.close();
    const code = await this.up.end('SIGTERM');
    rmSync(this.folder, { recursive: true, force: true });
    return code;
  }
}
