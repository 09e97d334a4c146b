/** Roles that a node's certificate can name: one for each service. */
export const NODE_ROLES = [
  'consensus',
  'storage-shard',
  'txn-coordinator',
  'mapreduce-master',
  'mapreduce-worker',
] as const;
export type NodeRole = (typeof NODE_ROLES)[number];

/** Identity of a node, as stated in its certificate. */
export interface CertifiedNode {
  readonly role: NodeRole;
  readonly nodeId: string;
}

/** Time by which new certificates are backdated, so that a machine whose clock is behind accepts them. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000;
