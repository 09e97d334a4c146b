// Part of `synod/testing`. Imports only Node.js modules, so that tests load it fast and its types stand alone.
import { launchCluster } from './cluster-process';
import type { TestCluster, TestClusterOptions } from './cluster-types';

export type { TestCluster, TestClusterOptions } from './cluster-types';

/**
 * Starts an unreplicated cluster for a test, on free loopback ports and with its data in a new temporary folder. The cluster also stops when
 * this process ends.
 * @throws {TypeError} for an unknown option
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
  if (arguments.length > 1)
    throw new TypeError('startCluster takes one argument; write startCluster({ secure, shards })');
  return launchCluster(options, 'by-stop');
}
