import { readFileSync } from 'node:fs';
import path from 'node:path';
import { localAddress } from '@synod/rpc';

/** Cluster that `synod up` has saved in the working folder. */
export interface LocalCluster {
  readonly endpoints: readonly string[];
  /** Undefined unless the cluster is secure. */
  readonly certsDir: string | undefined;
}

/** Part of the launcher's `ClusterPlan` that a client reads. */
interface Plan {
  readonly processes: readonly { readonly service: string; readonly ports: { readonly client: number } }[];
  readonly security?: unknown;
}

/** Reads `.synod/cluster.json`. Returns undefined if the file is missing or unreadable. */
export function localCluster(): LocalCluster | undefined {
  const folder = path.join(process.cwd(), '.synod');
  try {
    const { processes, security } = JSON.parse(readFileSync(path.join(folder, 'cluster.json'), 'utf8')) as Plan;
    const members = processes.filter(({ service }) => service === 'consensus');
    return {
      endpoints: members.map(({ ports }) => localAddress(ports.client)),
      certsDir: security === undefined ? undefined : path.join(folder, 'certs'),
    };
  } catch {
    return undefined;
  }
}
