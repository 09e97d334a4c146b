import { PassThrough } from 'node:stream';
import { type etcdserverpb, type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { type CallContext, failureOf } from '@synod/rpc';
import { type Caller, type LogFields, Scheduler, silentLog, systemRandom } from '@synod/runtime';
import type { EtcdPermission } from '@synod/access';
import { Passwords } from '../auth/passwords';
import { AuditLog, type Security } from '../auth/security';
import type { TokenProvider } from '../auth/token-provider';
import type { ConsensusNode } from '../node';
import { LocalCoordination } from '../cluster/local-coordination';
import { addEtcdServices } from '../services/etcd-services';
import { ClusterBench } from './cluster-bench';

const AUTH = serviceDefinition('etcdserverpb.Auth');

/** Credentials of a call, and the member that receives the call (by default `n1`). */
export type TestCaller = Partial<Caller> & { readonly at?: string; readonly metadata?: Record<string, string> };
export const AS_ROOT: TestCaller = { commonName: 'root' };

interface TestWatch {
  readonly responses: etcdserverpb.WatchResponse[];
  requestsTaken: number;
  /** Aborted when the member ends the stream. */
  readonly signal: AbortSignal;
}

type Handler = (...args: unknown[]) => Promise<never>;

/** Test fixture that calls the gRPC handlers of a simulated secure cluster. The cluster has the members `n1` and `n2`. */
export class SecureBench {
  readonly audited: LogFields[] = [];
  readonly refused: LogFields[] = [];
  readonly security: Security = {
    audit: new AuditLog({ ...silentLog, info: (_, fields = {}) => void this.audited.push(fields) }, 'n1'),
    refusals: { note: (kind, fields) => void this.refused.push({ kind, ...fields }) },
  };
  readonly cluster: ClusterBench;
  private readonly handlers = new Map<string, Handler>();

  constructor(tokens?: TokenProvider) {
    this.cluster = new ClusterBench(['n1', 'n2'], tokens, undefined, this.security);
    const time = { clock: this.cluster.time, timers: this.cluster.time };
    const ports = { ...time, random: systemRandom, scheduler: new Scheduler({ ...time, log: silentLog }) };
    for (const [name, { host }] of this.cluster.members) {
      const coordination = new LocalCoordination(host);
      const node = { host, coordination, cluster: { clusterId: 'c' }, members: [], ports } as unknown as ConsensusNode;
      const addService = (service: string, handlers: object): void => {
        for (const [method, handler] of Object.entries(handlers)) {
          this.handlers.set(`${name}/${service}/${method}`, handler as Handler);
        }
      };
      addEtcdServices({ addService }, node, new Passwords(4));
    }
  }

  /** Returns a cluster in which `n1` is the leader and the user `root` already exists. */
  static async ready(tokens?: TokenProvider): Promise<SecureBench> {
    const bench = new SecureBench(tokens);
    await bench.cluster.lead('n1');
    await bench.cluster.time.until(bench.cluster.host.serviceBarrier());
    return bench;
  }

  /** Calls a method. The simulated clock stands still, so a call never times out while a password is hashed. */
  async call<Request extends MessageShape, Response extends MessageShape>(
    { at = 'n1', ...caller }: TestCaller,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output']> {
    const handler = this.handlers.get(at + method.path);
    if (handler === undefined) throw new Error(`${at} does not serve ${method.path}`);
    const context = contextOf(caller, method.path);
    const answer = handler(method.requestDeserialize(method.requestSerialize(request)), context);
    const settled = Promise.allSettled([answer]).then(() => true);
    while (!(await Promise.race([settled, new Promise((resolve) => setImmediate(resolve))]))) {
      await this.cluster.time.settle();
    }
    return method.responseDeserialize(method.responseSerialize(await answer));
  }

  /** Calls a method, and returns `done` or the kind of the error. */
  outcome<Request extends MessageShape, Response extends MessageShape>(
    caller: TestCaller,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<unknown> {
    return this.call(caller, method, request).then(
      () => 'done',
      (error: unknown) => failureOf(error, { idempotent: true })?.kind ?? error,
    );
  }

  /**
   * Watches keys on one stream to member `n1`. The returned object collects the responses as they arrive.
   * @param reads false to simulate a client that does not read its responses
   */
  async watch(caller: TestCaller, keys: readonly Buffer[], reads = true): Promise<TestWatch> {
    const { Watch } = serviceDefinition('etcdserverpb.Watch');
    const context = contextOf(caller, Watch.path);
    const watch: TestWatch = { responses: [], requestsTaken: 0, signal: context.signal };
    const never = new Promise(() => undefined);
    async function* requests(): AsyncGenerator<unknown> {
      for (const key of keys) {
        watch.requestsTaken++;
        yield Watch.requestDeserialize(Watch.requestSerialize({ createRequest: { key } }));
      }
      await never;
    }
    const send = (response: etcdserverpb.WatchResponse): boolean => reads && watch.responses.push(response) > 0;
    void this.handlers.get(`n1${Watch.path}`)?.(requests(), { send, drained: () => never }, context);
    await this.cluster.time.settle();
    await new Promise((resolve) => setImmediate(resolve));
    return watch;
  }

  /** Opens a stream at member `n1`, and reads at most one response. Returns the signal that aborts when the member ends the stream. */
  async open<Request extends MessageShape, Response extends MessageShape>(
    caller: TestCaller,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<AbortSignal> {
    const context = contextOf(caller, method.path);
    const handler = this.handlers.get(`n1${method.path}`) as Handler;
    const running = method.requestStream
      ? handler(new PassThrough({ objectMode: true }), {}, context)
      : (handler(request, context) as unknown as AsyncIterator<unknown>).next();
    running.catch((error: Error) => context.abort(error));
    await this.cluster.time.settle();
    return context.signal;
  }

  /** Adds a user with the password `<name>-secret` and a role of the same name. Returns the user's certificate. */
  async addUser(name: string, ...permissions: readonly EtcdPermission[]): Promise<TestCaller> {
    await this.call(AS_ROOT, AUTH.UserAdd, { name, password: `${name}-secret` });
    await this.call(AS_ROOT, AUTH.RoleAdd, { name });
    for (const perm of permissions) await this.call(AS_ROOT, AUTH.RoleGrantPermission, { name, perm });
    await this.call(AS_ROOT, AUTH.UserGrantRole, { user: name, role: name });
    return { commonName: name };
  }

  async logIn(name: string): Promise<{ readonly token: string }> {
    const { token } = await this.call({}, AUTH.Authenticate, { name, password: `${name}-secret` });
    return { token };
  }
}

function contextOf({ metadata = {}, ...caller }: TestCaller, method: string): CallContext {
  const ending = new AbortController();
  return {
    peer: '10.0.0.1:1',
    method,
    remainingMs: Infinity,
    metadata: (key: string) => metadata[key],
    signal: ending.signal,
    abort: (reason?: Error) => ending.abort(reason),
    ...caller,
  } as CallContext;
}
