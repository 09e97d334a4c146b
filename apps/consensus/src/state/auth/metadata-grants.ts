import {
  clusterKey,
  jobTokensPrefix,
  nodesPrefix,
  placementPrefix,
  prefixRange,
  reportsPrefix,
  storePrefix,
} from '@synod/metadata';
import type { PutRequest } from '../requests';
import type { Permission } from './auth-space';
import { Grants } from './grants';

/** Node of a secure cluster, as its certificate names it. The role is the name of a service. */
export interface NodeName {
  readonly role: string;
  readonly nodeId: string;
}

/** Maximum size of a value that a node writes. The cluster's keys are exempt from the storage quota. */
const NODE_VALUE_BYTES_MAX = 16 * 1024;
/** Maximum time to live of a node's lease. Leases that were granted with a stolen key must not pile up. */
export const NODE_LEASE_SECONDS_MAX = 120n;

const POINT = Buffer.alloc(0);
const ROUTING: readonly Permission[] = [
  { access: 'read', key: clusterKey(), rangeEnd: POINT },
  { access: 'read', ...prefixRange(nodesPrefix()) },
  { access: 'read', ...prefixRange(placementPrefix()) },
  { access: 'read', ...prefixRange(storePrefix()) },
];

/** Permissions of every identified caller of a secure cluster: reading the keys that lead to nodes and shards. */
export const ROUTING_GRANTS = new Grants(false, ROUTING);

/** Reports whether a node may write a value. A registration needs a lease, or a forged registration would block the node id forever. */
export function isFitForNode({ key, value, lease }: PutRequest): boolean {
  const isRegistration = key.indexOf(nodesPrefix()) === 0;
  return value.length <= NODE_VALUE_BYTES_MAX && (lease !== 0n || !isRegistration);
}

/** Returns the permissions of a node: routing, its own registration, and the keys that its service maintains. */
export function grantsOfNode({ role, nodeId }: NodeName): Grants {
  const registration = Buffer.concat([nodesPrefix(), Buffer.from(`${role}/${nodeId}`)]);
  const permissions: Permission[] = [...ROUTING, { access: 'write', key: registration, rangeEnd: POINT }];
  if (role === 'storage-shard') permissions.push({ access: 'write', ...prefixRange(reportsPrefix()) });
  if (role === 'mapreduce-master') permissions.push({ access: 'readwrite', ...prefixRange(jobTokensPrefix()) });
  return new Grants(false, permissions);
}
