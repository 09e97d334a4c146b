import { resolvePlace } from '@synod/files';
import { CertsFolder, type Holder } from '@synod/certificates';
import { certsDirOf } from './cluster-folder';
import type { ClusterPlan, ProcessPlan } from './cluster-plan';

/** Host names that clients use to reach a node on the same machine. */
export const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** Returns the identities that need a certificate in a local cluster: all nodes, and the `root` user. */
export function holdersOf({ processes }: ClusterPlan): Holder[] {
  const nodes = processes.map(({ id, service }): Holder => ({
    kind: 'node',
    name: id,
    role: service,
    hosts: LOCAL_HOSTS,
  }));
  return [...nodes, { kind: 'user', name: 'root' }];
}

/**
 * Creates certificates in the cluster's `folder`, and returns the cluster plan with secure mode enabled. Later calls replace only the
 * certificates that are missing, invalid or about to expire.
 */
export async function securePlan(
  plan: ClusterPlan,
  folder: string,
  jobFolders: readonly string[] = [],
): Promise<ClusterPlan & Required<Pick<ClusterPlan, 'security'>>> {
  const certsDir = certsDirOf(folder);
  await new CertsFolder(certsDir).ensure(holdersOf(plan));
  return { ...plan, security: { certsDir, jobFolders: jobFolders.map((each) => resolvePlace(each)) } };
}

/** Returns a copy of the cluster plan with `process` added. In a secure cluster, also creates the certificate of the new process. */
export async function withProcess(plan: ClusterPlan, process: ProcessPlan): Promise<ClusterPlan> {
  const grown = { ...plan, processes: [...plan.processes, process] };
  if (plan.security !== undefined) await new CertsFolder(plan.security.certsDir).ensure(holdersOf(grown));
  return grown;
}
