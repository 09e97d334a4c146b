import { type Guard, openGuard } from '@synod/access';
import { Dispatchers } from '@synod/dispatch';
import { dispatchProtocol, type QueueRequest, serviceDefinition, type ServiceTypes } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { ORACLE_NODES, STORAGE_NODES, storageAddress } from '@synod/routing/testing';
import type { CallContext } from '@synod/rpc';
import { type Channels, serveRequests } from '@synod/runtime';
import { type Client, createClient } from '@synod/sdk';
import { StoreClient } from '@synod/store-client';
import { MemoryCluster, serveMemoryCoordinator } from '@synod/store-client/testing';
import { StoreHost } from '../host';
import { STORE_SERVICE, storeService } from '../service';

export const CLIENTS_MAX = 4;

type Methods = ServiceTypes[typeof STORE_SERVICE];
type Codec = Record<`${'request' | 'response'}Serialize`, (message: unknown) => Buffer> &
  Record<`${'request' | 'response'}Deserialize`, (bytes: Buffer) => unknown>;

/** Who calls, and where. */
export interface Caller {
  /** Index of the coordinator. By default, calls alternate between the two. */
  readonly at?: number;
  readonly user?: string;
  readonly namespace?: string;
  readonly signal?: AbortSignal;
  readonly deadlineMs?: number;
  readonly memory?: CallContext['memory'];
}

/** Two coordinators' services `Store` and an SDK client, on a cluster in memory. Messages pass through their codecs. */
export class StoreBench {
  readonly cluster = new MemoryCluster(4);
  readonly hosts: readonly StoreHost[];
  readonly synod: Client;
  private callCount = 0;

  constructor(public guard: Guard = openGuard) {
    const { cluster } = this;
    cluster.oracleHasClock = true;
    serveMemoryCoordinator(cluster, 'coordinator-1', 'coordinator-1:2700');
    const ports = cluster.ports('dispatcher:0');
    const dispatchers = new Dispatchers(new StoreClient(cluster.coordination, () => ORACLE_NODES, ports), ports);
    const dispatch = (request: QueueRequest) => dispatchers.handle(request, () => false);
    for (const node of STORAGE_NODES)
      serveRequests(cluster.ports(storageAddress(node)), dispatchProtocol(), dispatch, { inflightMax: 10_000 });
    const etcd = Object.assign(cluster.coordination, { close: () => undefined }) as unknown as EtcdCoordination;
    // Only the check of a link makes a unary call, and it passes.
    const channels = { callUnary: () => Promise.resolve({}) } as unknown as Channels;
    const portsAt = (address: string) => ({ ...cluster.ports(address), channels });
    this.hosts = ['a:0', 'b:0'].map(
      (address) =>
        new StoreHost({
          ports: portsAt(address),
          endpoints: ORACLE_NODES,
          coordination: () => etcd,
          clientsMax: CLIENTS_MAX,
        }),
    );
    this.synod = createClient(portsAt('client:0'), { endpoints: ORACLE_NODES, etcd, warn: () => undefined });
  }

  readonly call = async <Name extends keyof Methods>(
    name: Name,
    request: Methods[Name]['request']['input'],
    caller: Caller = {},
  ): Promise<Methods[Name]['response']['output']> => {
    const { result, passed } = this.start(name, request, caller);
    return passed(await result) as Methods[Name]['response']['output'];
  };

  /** Calls a method that answers with a stream. It begins at the first `next`. */
  readonly stream = <Name extends keyof Methods>(
    name: Name,
    request: Methods[Name]['request']['input'],
    caller: Caller = {},
  ): AsyncGenerator<Methods[Name]['response']['output'], void> => {
    const { result, passed } = this.start(name, request, { deadlineMs: Infinity, ...caller });
    return (async function* () {
      for await (const message of result as AsyncIterable<unknown>)
        yield passed(message) as Methods[Name]['response']['output'];
    })();
  };

  /** Returns what the handler returns, and a function that passes a response through its codec. */
  private start(
    name: keyof Methods,
    request: unknown,
    { at = this.callCount++ % 2, user, namespace, signal, memory, deadlineMs = 60_000 }: Caller,
  ): { readonly result: unknown; readonly passed: (response: unknown) => unknown } {
    const codec = serviceDefinition(STORE_SERVICE)[name] as unknown as Codec;
    const handlers = storeService(this.hosts[at] as StoreHost, this.guard);
    const handle = handlers[name] as (request: unknown, context: CallContext) => unknown;
    const ending = new AbortController();
    const context = {
      peer: 'test',
      token: user,
      signal: signal ?? ending.signal,
      abort: (reason?: Error) => ending.abort(reason),
      remainingMs: deadlineMs,
      memory,
      metadata: (key: string) => (key === 'synod-namespace' ? namespace : undefined),
    };
    return {
      result: handle(codec.requestDeserialize(codec.requestSerialize(request)), context as CallContext),
      passed: (response) => codec.responseDeserialize(codec.responseSerialize(response)),
    };
  }

  /** Lets simulated time pass. */
  readonly pass = (ms: number): Promise<void> =>
    new Promise((resolve) => void this.cluster.time.after(ms * 1_000, resolve));
}

/** Returns a test that runs with a new bench, on simulated time. */
export function onBench(test: (bench: StoreBench) => Promise<void>, guard?: Guard): () => Promise<void> {
  return () => {
    const bench = new StoreBench(guard);
    return bench.cluster.time.until(test(bench), 3_600_000_000);
  };
}

/** Returns the kind and the text of a call's error. */
export function refusal(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'no error',
    (error: { kind?: string; message: string }) => `${error.kind}: ${error.message}`,
  );
}
