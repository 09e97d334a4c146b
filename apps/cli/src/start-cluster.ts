// Part of `synod/testing`. Imports only Node.js modules, so that tests load it fast and its types stand alone.
import { launchCluster } from './cluster-process';

/** Cluster for tests. All its services run in one process, without replication. */
export interface TestCluster {
  /** Addresses of the cluster, for `connect({ endpoints })` and for `SYNOD_ENDPOINTS`. */
  readonly endpoints: readonly string[];
  /** Certificate folder, for `connect({ endpoints, certsDir })`. Only a secure cluster has the folder. */
  readonly certsDir?: string;
  /**
   * Stops the cluster and deletes its data.
   * @throws {Error} if the cluster had already ended by itself; the message contains the reason
   */
  stop(): Promise<void>;
  /** Stops the cluster when its `await using` declaration goes out of scope. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Options of `startCluster`. */
export interface TestClusterOptions {
  /** Path of the `synod` executable. Defaults to `main.js` next to this module. */
  readonly program?: string;
  /** Whether the cluster requires TLS and users, as with `synod up --secure`. Defaults to false. */
  readonly secure?: boolean;
  /** Shards of `kv` and queues, as with `synod up --shards`: a power of two, or `auto`. Defaults to one shard. */
  readonly shards?: number | 'auto';
}

/**
 * Starts a cluster for a test, on free loopback ports and with its data in a new temporary folder. The cluster also stops when this
 * process ends.
 * @throws {Error} if the cluster does not start; the message contains the reason
 *
 * @example
 * ```ts
 * const cluster = await startCluster();
 * const client = await connect({ endpoints: cluster.endpoints });
 * await client.kv.put('key', 'value');
 * await client.close();
 * await cluster.stop();
 * ```
 */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  warnOfIgnored(options, arguments.length);
  return launchCluster(options, 'by-stop');
}

function warnOfIgnored(options: unknown, argumentCount: number): void {
  const ignored =
    typeof options === 'object'
      ? Object.entries(options ?? {})
          .filter(([name, value]) => value !== undefined && !['program', 'secure', 'shards'].includes(name))
          .map(([name]) => `the option "${name}"`)
      : ['an argument that is no object'];
  if (argumentCount > 1) ignored.push('further arguments');
  if (ignored.length > 0)
    process.emitWarning(`synod: startCluster({ secure, shards, program }) ignores ${ignored.join(' and ')}`);
}
