import type { Service } from '@synod/metadata';
import { MEMORY_VARIABLE, memoryShareMb, readMemory } from '@synod/service-kit';
import type { ClusterPlan } from './cluster-plan';

/** Environment variables that contain a client's credentials, its namespace, or its way to the cluster. */
const CLIENT_VARIABLES = [
  'SYNOD_CERTS_DIR',
  'SYNOD_USER',
  'SYNOD_PASSWORD',
  'SYNOD_TOKEN',
  'SYNOD_CREDENTIALS',
  'SYNOD_TUNNEL',
  'SYNOD_NAMESPACE',
];

/**
 * Returns the environment for node processes: the launcher's variables without the client credentials. Nodes do not need users' secrets.
 * Also, an inherited SYNOD_CERTS_DIR would turn on secure mode by accident.
 */
export function nodeEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !CLIENT_VARIABLES.includes(name)));
}

/** Returns an environment in which the memory of the whole plan is replaced by the share of one node. */
export function withMemoryShare(env: NodeJS.ProcessEnv, plan: ClusterPlan, service: Service): NodeJS.ProcessEnv {
  const nodes = plan.processes.map((each) => each.service);
  return { ...env, [MEMORY_VARIABLE]: String(memoryShareMb(service, nodes, readMemory(env))) };
}
