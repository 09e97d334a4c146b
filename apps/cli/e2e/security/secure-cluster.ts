import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { permissionOf, type Right } from '@synod/access';
import { type CertificateFiles, CertsFolder } from '@synod/certificates';
import { shardOf } from '@synod/consistent-hashing';
import { descendantsOf, eventually } from '@synod/harness';
import { fixedPorts, type Ports } from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { clusterKey, type ClusterRecord, placementPrefix, prefixRange, type Service } from '@synod/metadata';
import type { CalledMethod } from '@synod/runtime';
import type { Place, Up } from '../test-cluster';
import { type Credentials, RawCaller } from './raw-caller';

/**
 * Test callers. The test sends every request once as each caller. Root is last, because its requests succeed and change the cluster's
 * state.
 */
export const SUSPECTS = [
  'stranger',
  'strangerPosingAsNode',
  'forgedToken',
  'forgedJobToken',
  'certificateNamedLikeNode',
  'userWithoutRights',
  'userPosingAsNode',
  'stolenWorkerKey',
  'ann',
  'jobOfAnn',
  'operator',
  'storage',
  'coordinator',
  'master',
  'root',
] as const;

export type Suspect = (typeof SUSPECTS)[number];
type CallerName = Suspect | 'consensus';

/** Key that only root may use, in the store and in the coordination service. */
export const SECRET_KEY = 'vault/key';
export const SECRET_VALUE = 'value-in-the-vault';
export const PASSWORD = 'correct-horse-battery';
/** Id of the first of two test leases; the second has the next id. The root user's keys are attached to these leases. */
export const LEASE = 4_001;
export const STOLEN_WORKER = 'stolen-worker';

/** Existing objects, such as a transaction and a job, that the access tests use in their requests. */
export interface Fixtures {
  readonly clusterId: string;
  /** Shard of `SECRET_KEY`. */
  readonly shard: number;
  readonly readTs: string;
  /** Open transaction that belongs to the root user. */
  readonly transaction: string;
  /** Running job that the user `ann` submitted. */
  readonly jobId: string;
  readonly mapAttempt: string;
  readonly bundleSha256: Buffer;
  readonly output: string;
}

export const AUTH = serviceDefinition('etcdserverpb.Auth');
export const STORAGE = serviceDefinition('synod.storage.v1.Storage');
export const JOBS = serviceDefinition('synod.mapreduce.v1.MapReduce');

/**
 * Test cluster started with `synod up --single --secure`. It has data, users and a running job. The user `ann` may submit jobs and use keys
 * with the prefix `ann/`.
 */
export class SecureCluster {
  /** Passwords, tokens, private keys and values that must not appear in any log. */
  readonly secrets = [PASSWORD, SECRET_VALUE];
  /** Error messages that the test's requests have received. */
  readonly errorTexts: string[] = [];
  /** Command lines and environments of all processes, from a time at which an executor certainly ran. */
  processesOfJob = '';
  readonly callers = {} as Record<CallerName, RawCaller>;
  private readonly opened: RawCaller[] = [];

  private constructor(
    readonly place: Place,
    readonly up: Up,
    readonly certs: CertsFolder,
  ) {}

  static async start(place: Place): Promise<SecureCluster> {
    const up = place.up(['--single', '--shards=16', '--secure', '--job-folders', place.folder], {
      env: { ETCD_BCRYPT_COST: '4', SYNOD_CODE_FROM_USERS: 'true' },
    });
    const { certsDir = '' } = await up.ready();
    return new SecureCluster(place, up, new CertsFolder(certsDir));
  }

  async populate(): Promise<Fixtures> {
    await this.createCallers();
    await this.writeData();
    const job = await this.startHeldJob();
    const { Begin } = serviceDefinition('synod.txn.v1.TransactionCoordinator');
    const { kvs } = await this.ask(
      'root',
      'consensus',
      serviceDefinition('etcdserverpb.KV').Range,
      prefixRange(placementPrefix()),
    );
    const record = await this.ask('root', 'consensus', serviceDefinition('etcdserverpb.KV').Range, {
      key: clusterKey(),
    });
    return {
      ...job,
      clusterId: (JSON.parse(String(record.kvs[0]?.value)) as ClusterRecord).clusterId,
      shard: shardOf(Buffer.from(SECRET_KEY), kvs.length),
      ...(await this.ask('root', 'txn-coordinator', Begin, {})),
    };
  }

  portsOf(service: Service): Ports {
    return fixedPorts(this.place.portBase)(service, 0);
  }

  file(name: string): string {
    return path.join(this.place.folder, name);
  }

  logs(): string {
    const folder = path.join(this.place.data, 'logs');
    return readdirSync(folder)
      .map((name) => readFileSync(path.join(folder, name), 'utf8'))
      .join('');
  }

  caller(files?: CertificateFiles, metadata: Credentials['metadata'] = {}): RawCaller {
    const pair = files && { cert: readFileSync(files.cert, 'utf8'), key: readFileSync(files.key, 'utf8') };
    // The second line of base64 in a PEM key holds secret bytes.
    this.secrets.push(...[pair?.key.split('\n')[2], metadata['token']].filter((secret) => secret !== undefined));
    const caller = new RawCaller(readFileSync(this.certs.authorityFiles.cert, 'utf8'), { ...pair, metadata });
    this.opened.push(caller);
    return caller;
  }

  /** Calls a unary method. Rejects with the server's text if the call fails. */
  async ask<Request, Response>(
    caller: CallerName,
    service: Service,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
  ): Promise<Response> {
    const unary = { path: method.path, requestStream: false };
    const reaction = await this.callers[caller].call(
      this.portsOf(service).client,
      unary,
      method.requestSerialize(request),
    );
    if (reaction.kind === 'message') return method.responseDeserialize(reaction.bytes);
    const text = reaction.kind === 'status' ? reaction.details : reaction.kind;
    this.errorTexts.push(text);
    throw new Error(`${method.path}: ${text}`);
  }

  /** Adds a user with the password `PASSWORD`, and grants it `rights` through a role named after the user. Returns the user's token. */
  async addUser(name: string, rights: readonly Right[]): Promise<string> {
    await this.ask('root', 'consensus', AUTH.UserAdd, { name, password: PASSWORD });
    await this.ask('root', 'consensus', AUTH.RoleAdd, { name });
    for (const perm of rights.map(permissionOf))
      await this.ask('root', 'consensus', AUTH.RoleGrantPermission, { name, perm });
    await this.ask('root', 'consensus', AUTH.UserGrantRole, { user: name, role: name });
    const { token } = await this.ask('stranger', 'consensus', AUTH.Authenticate, { name, password: PASSWORD });
    this.secrets.push(token);
    return token;
  }

  /** Lets the running job of the user `ann` finish. Fills `processesOfJob` first. */
  releaseJob(): void {
    this.processesOfJob = [this.up, ...descendantsOf(this.up.pid)].map(({ pid }) => publicTextOf(pid)).join('');
    writeFileSync(this.file('release'), '');
  }

  async stop(): Promise<void> {
    for (const caller of this.opened) caller.close();
    this.up.kill('SIGTERM');
    await this.up.ended();
  }

  private async createCallers(): Promise<void> {
    const { certs, callers } = this;
    const asNode = { 'synod-identity': 'service' };
    const node = (service: Service) => this.caller(certs.filesOf({ kind: 'node', name: `${service}-1` }), asNode);
    callers.consensus = node('consensus');
    callers.storage = node('storage-shard');
    callers.coordinator = node('txn-coordinator');
    callers.master = node('mapreduce-master');
    callers.root = this.caller(certs.filesOf({ kind: 'user', name: 'root' }));
    callers.stranger = this.caller();
    callers.strangerPosingAsNode = this.caller(undefined, asNode);
    callers.forgedToken = this.caller(undefined, { token: 'ForgedForgedForg.9' });
    callers.forgedJobToken = this.caller(undefined, { token: `job:${'forged'.repeat(5)}` });
    callers.certificateNamedLikeNode = this.caller(
      await certs.issue({ kind: 'user', name: 'storage-shard-1' }),
      asNode,
    );
    callers.userWithoutRights = this.caller(undefined, { token: await this.addUser('nobody', []) });
    callers.userPosingAsNode = this.caller(await certs.issue({ kind: 'user', name: 'nobody' }), asNode);
    const worker = await certs.issue({
      kind: 'node',
      name: STOLEN_WORKER,
      role: 'mapreduce-worker',
      hosts: ['127.0.0.1'],
    });
    callers.stolenWorkerKey = this.caller(worker, asNode);
    const token = await this.addUser('ann', [
      { kind: 'jobs' },
      { kind: 'store', prefix: Buffer.from('ann/'), use: 'read-write' },
    ]);
    callers.operator = this.caller(undefined, { token: await this.addUser('olga', [{ kind: 'operate' }]) });
    callers.ann = this.caller(undefined, { token });
  }

  private async writeData(): Promise<void> {
    const value = Buffer.from(SECRET_VALUE);
    const mutations = [
      { key: Buffer.from(SECRET_KEY), put: value },
      { key: Buffer.from('ann/1'), put: Buffer.from('word') },
    ];
    await this.ask('root', 'storage-shard', STORAGE.Mutate, { mutations });
    for (const [key, lease] of [
      [SECRET_KEY, LEASE],
      ['leased', LEASE + 1],
    ] as const) {
      await this.ask('root', 'consensus', serviceDefinition('etcdserverpb.Lease').LeaseGrant, { ID: lease, TTL: 600 });
      await this.ask('root', 'consensus', serviceDefinition('etcdserverpb.KV').Put, {
        key: Buffer.from(key),
        value,
        lease,
      });
    }
  }

  /** Starts a job that leaks its access token to a file, as malicious code could. The job keeps running until `releaseJob` is called. */
  private async startHeldJob(): Promise<Omit<Fixtures, 'clusterId' | 'shard' | 'readTs' | 'transaction'>> {
    const tokenFile = this.file('token');
    const bundle = Buffer.from(`
      const fs = require('node:fs');
      process.on('message', ({ token }) => fs.writeFileSync(${JSON.stringify(tokenFile)}, token));
      console.log('a line for GetJobLogs');
      exports.map = ({ line }, emit) => emit(line, 1);
      exports.reduce = (word, counts, emit) => {
        while (!fs.existsSync(${JSON.stringify(this.file('release'))})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
        emit(word, [...counts].length);
      };`);
    const output = this.file('held');
    const spec = { user: { name: 'held', bundle }, store: { prefix: Buffer.from('ann/') }, output };
    const { jobId } = await this.ask('ann', 'mapreduce-master', JOBS.SubmitJob, { spec });
    const mapAttempt = await eventually('the map task', async () => {
      const { job, tasks } = await this.ask('ann', 'mapreduce-master', JOBS.GetJob, { jobId, withTasks: true });
      if (job?.reason !== '') throw new Error(`the job has ended: ${job?.reason}`);
      return job.state === 'JOB_STATE_REDUCING' && tasks[0]?.attempt;
    });
    const token = await eventually(
      'the token',
      () => existsSync(tokenFile) && (readFileSync(tokenFile, 'utf8') || undefined),
    );
    this.callers.jobOfAnn = this.caller(undefined, { token });
    return { jobId, mapAttempt, output, bundleSha256: createHash('sha256').update(bundle).digest() };
  }
}

/** Returns the command line and the environment of a process; nothing if the process has ended. */
function publicTextOf(pid: number): string {
  try {
    return ['cmdline', 'environ'].map((file) => readFileSync(`/proc/${pid}/${file}`, 'utf8')).join('');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
    throw error;
  }
}
