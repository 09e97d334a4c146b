import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { CertsFolder, type Holder } from '@synod/certificates';
import type { ClusterPlan } from './cluster-plan';

/** Names by which clients reach a node on their own machine. */
export const LOCAL_HOSTS = ['localhost', '127.0.0.1'];
/** Marker file of a secure cluster. The marker is outside the certificates' folder, so deleting the certificates does not open the cluster. */
const MARKER = 'secure';

/** Returns the path of the certificates of the cluster in `folder`. */
export function certsDirOf(folder: string): string {
  return path.resolve(folder, 'certs');
}

/** Reports whether the cluster in `folder` has ever been started in secure mode. */
export function isSecure(folder: string): boolean {
  return existsSync(path.join(folder, MARKER));
}

/**
 * Returns the plan in secure mode, and marks the cluster in `folder` as secure. Creates certificates for all nodes and for the user root.
 * Later calls replace only the certificates that are missing, invalid or about to expire.
 */
export async function securePlan(
  plan: ClusterPlan,
  folder: string,
  jobFolders: readonly string[] = [],
): Promise<Required<ClusterPlan>> {
  const certsDir = certsDirOf(folder);
  const nodes = plan.processes.map(({ id, service }): Holder => ({
    kind: 'node',
    name: id,
    role: service,
    hosts: LOCAL_HOSTS,
  }));
  await new CertsFolder(certsDir).ensure([...nodes, { kind: 'user', name: 'root' }]);
  await writeFile(path.join(folder, MARKER), 'This cluster always starts with TLS and users.\n', { flush: true });
  return { ...plan, security: { certsDir, jobFolders: jobFolders.map((each) => path.resolve(each)) } };
}
