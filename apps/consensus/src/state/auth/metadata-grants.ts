import {
  clusterKey,
  jobKeys,
  jobTokensPrefix,
  nodesPrefix,
  placementPrefix,
  prefixRange,
  quotaPartsPrefix,
  quotasPrefix,
  reportsPrefix,
  spansPrefix,
  storePrefix,
} from '@synod/metadata';
import type { PutRequest } from '../requests';
import type { Permission } from './auth-space';
import { Grants } from './grants';

/** Identity of a node, taken from its certificate. `role` is the name of the service that the node runs. */
export interface NodeName {
  readonly role: string;
  readonly nodeId: string;
}

/** Maximum size of a value that a node writes. This limit is needed because the storage quota does not apply to Synod's internal keys. */
const NODE_VALUE_BYTES_MAX = 16 * 1024;
/** Maximum time to live of a node's lease. The limit stops an attacker with a node's credentials from accumulating long-lived leases. */
export const NODE_LEASE_SECONDS_MAX = 120n;

const POINT = Buffer.alloc(0);
const ROUTING: readonly Permission[] = [
  { access: 'read', key: clusterKey(), rangeEnd: POINT },
  { access: 'read', ...prefixRange(nodesPrefix()) },
  { access: 'read', ...prefixRange(placementPrefix()) },
  { access: 'read', ...prefixRange(storePrefix()) },
];

/** Permissions that every authenticated caller has in a secure cluster: read access to the keys that locate nodes and shards. */
export const ROUTING_GRANTS = new Grants(false, ROUTING);

/**
 * Reports whether a node may make this put. The value must be within the size limit, and a node registration must have a lease. Without a
 * lease, a forged registration could block a node id forever.
 */
export function isFitForNode({ key, value, lease }: PutRequest): boolean {
  const isRegistration = key.indexOf(nodesPrefix()) === 0;
  return value.length <= NODE_VALUE_BYTES_MAX && (lease !== 0n || !isRegistration);
}

/** Returns a node's key permissions. They cover the routing data, the node's own registration, and the keys of its service. */
export function grantsOfNode({ role, nodeId }: NodeName): Grants {
  const registration = Buffer.concat([nodesPrefix(), Buffer.from(`${role}/${nodeId}`)]);
  const permissions: Permission[] = [...ROUTING, { access: 'write', key: registration, rangeEnd: POINT }];
  if (role === 'storage-shard') {
    permissions.push({ access: 'read', ...prefixRange(quotasPrefix()) });
    for (const prefix of [reportsPrefix(), spansPrefix(), quotaPartsPrefix()])
      permissions.push({ access: 'write', ...prefixRange(prefix) });
  }
  if (role === 'mapreduce-master') {
    for (const prefix of [jobTokensPrefix(), jobKeys.all])
      permissions.push({ access: 'readwrite', ...prefixRange(prefix) });
  }
  return new Grants(false, permissions);
}
