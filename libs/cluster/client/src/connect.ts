import { connectStore } from '@synod/routing';
import { underReplicated } from '@synod/metadata';
import { listening } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { ConnectOptions, Synod } from './api/synod';
import { bounded } from './bounded';
import { CoordinationKeys } from './coordination/coordination';
import { identityOf } from './identity';
import { ClusterJobs } from './jobs/jobs';
import { StoredKeyValues } from './store/key-values';
import { QueuedLocks } from './coordination/locks';
import { clientTracing, traced } from './traced';
import { runOneShot, runSnapshot, runTransaction } from './store/transactions';

/** Addresses of the consensus members that `synod up` starts on this machine. */
const LOCAL_ENDPOINTS = ['127.0.0.1:2379', '127.0.0.1:2389', '127.0.0.1:2399'];

/**
 * Connects to a cluster.
 * @throws {SynodError} `unavailable` if no cluster answers within `timeoutMs`, by default 8,000
 */
export async function connect(options: ConnectOptions = {}): Promise<Synod> {
  const { timeoutMs, signal, cacheBytes } = options;
  const { credentials, tls } = identityOf(options, process.env);
  const endpoints = options.endpoints ?? (await endpointsIn(process.env));
  const tracer = options.tracing === false ? undefined : clientTracing();
  const client = await bounded(signal === undefined ? {} : { signal }, 'unavailable', () =>
    connectStore({
      endpoints,
      credentials,
      cacheBytes,
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      tls,
      tracer,
    }),
  );
  const jobs = new ClusterJobs(client, tls, tracer);
  const close = (): Promise<void> => {
    jobs.close();
    client.close();
    return tracer?.close() ?? Promise.resolve();
  };
  const synod: Synod = {
    kv: new StoredKeyValues(client),
    locks: new QueuedLocks(client.coordination),
    coordination: new CoordinationKeys(client.coordination),
    jobs,
    transaction: (work, options = {}) => runTransaction(client, work, options),
    snapshot: (work, options = {}) => runSnapshot(client, work, options),
    execute: (transaction, options = {}) => runOneShot(client, transaction, options),
    status: async (options = {}) => {
      const { nodes, cluster, shards, store } = await bounded(options, 'unavailable', () => client.status());
      return {
        nodes: nodes.map(({ service, nodeId: id, address }) => ({ service, id, address })),
        shards: cluster.shardCount,
        shardsWithLeader: shards.filter(({ leader }) => leader !== undefined).length,
        shardsUnderReplicated: underReplicated(store).length,
      };
    },
    metrics: () => ({ cache: client.recent.cache.metrics() }),
    close,
    [Symbol.asyncDispose]: close,
  };
  return tracer === undefined ? synod : traced(synod, tracer);
}

async function endpointsIn(environment: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const text = environment['SYNOD_ENDPOINTS'] ?? '';
  if (text !== '') return text.split(',').map((address) => address.trim());
  if ((await listening(LOCAL_ENDPOINTS)).length > 0) return LOCAL_ENDPOINTS;
  const next = 'start one with "npx synod up", or set SYNOD_ENDPOINTS to the addresses of another';
  throw new SynodError('unavailable', `no cluster runs on this machine; ${next}`);
}
