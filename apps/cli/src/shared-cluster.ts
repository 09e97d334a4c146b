// Part of `synod/testing`. One cluster serves all processes of a test run, which find it in their environment.
import { randomBytes } from 'node:crypto';
import { launchCluster } from './cluster-process';
import type { TestCluster, TestClusterOptions } from './cluster-types';

/** Empty namespace in the shared cluster. It serves as the options of `connect`. */
export interface TestNamespace {
  /** Addresses of the shared cluster. */
  readonly endpoints: readonly string[];
  /** Certificate folder, if the cluster is secure. */
  readonly certsDir?: string;
  /** Random name of the namespace. */
  readonly namespace: string;
}

/** Variable with the location of the shared cluster. SYNOD_ENDPOINTS cannot serve, because it may name a real cluster. */
const SHARED = 'SYNOD_TEST_CLUSTER';
/** Variables of `connect`. A developer's values are meant for another cluster. */
const CONNECTION = ['CERTS_DIR', 'USER', 'PASSWORD', 'TOKEN', 'NAMESPACE', 'TUNNEL'].map((name) => `SYNOD_${name}`);

let shared: Promise<TestCluster> | undefined;

/**
 * Starts the cluster of a whole test run. Call it in the runner's global setup. It sets SYNOD_ENDPOINTS and SYNOD_CERTS_DIR for this process
 * and its children, and clears the other variables that choose a user, a namespace or a tunnel. The cluster does not keep the process
 * running, and is deleted when the process ends.
 * @throws {Error} if the cluster does not start; the message contains the reason
 * @example
 * ```ts no-run
 * export default async function setup() {
 *   await shareCluster();
 * }
 * ```
 */
export async function shareCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  // In watch mode, jest runs its global setup before every run.
  shared ??= launchCluster(options, 'with-process');
  const running = await shared.catch((error: unknown) => {
    shared = undefined;
    throw error;
  });
  const { endpoints, certsDir } = running;
  for (const name of CONNECTION) delete process.env[name];
  process.env['SYNOD_ENDPOINTS'] = endpoints.join(',');
  if (certsDir !== undefined) process.env['SYNOD_CERTS_DIR'] = certsDir;
  process.env[SHARED] = JSON.stringify({ endpoints, certsDir });
  const stop = (): Promise<void> => {
    shared = undefined;
    delete process.env[SHARED];
    return running.stop();
  };
  return { ...running, stop, [Symbol.asyncDispose]: stop };
}

/**
 * Returns a new namespace in the cluster of {@link shareCluster}. It sends no request, and never leads to another cluster.
 * @throws {Error} if the test run shares no cluster
 * @example
 * ```ts no-run
 * await using synod = await connect(testNamespace());
 * ```
 */
export function testNamespace(): TestNamespace {
  const location = process.env[SHARED];
  if (location === undefined)
    throw new Error('this test run shares no cluster; call shareCluster() of synod/testing in its global setup');
  return {
    ...(JSON.parse(location) as Omit<TestNamespace, 'namespace'>),
    namespace: `test-${randomBytes(8).toString('hex')}`,
  };
}
