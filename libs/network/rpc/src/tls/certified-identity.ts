import type { PeerCertificate } from 'node:tls';
import { type CertifiedNode, NODE_ROLES } from '@synod/runtime';

/** Holder of a verified certificate. Invariant `node-or-user`: at most one field is set. */
export interface CertifiedIdentity {
  /** Common name in a user's certificate. */
  readonly commonName?: string | undefined;
  /** Role and id in a node's certificate. */
  readonly node?: CertifiedNode | undefined;
}

const NODE_URI = /^URI:synod:\/\/node\/([a-z-]+)\/([\w.-]+)$/;

/**
 * Returns the holder of a certificate. A node's certificate has the alternative name `synod://node/<role>/<node id>`. A certificate without
 * a `synod:` name belongs to a user. A malformed or second `synod:` name makes the certificate identify nobody.
 */
export function identityIn({ subject, subjectaltname = '' }: Partial<PeerCertificate> = {}): CertifiedIdentity {
  // Node.js escapes commas within a name, so one name cannot pass for two.
  const [claim, ...further] = subjectaltname.split(', ').filter((name) => /^URI:"?synod:/i.test(name));
  if (claim === undefined) {
    const name: unknown = subject?.CN;
    return typeof name === 'string' && name !== '' ? { commonName: name } : {};
  }
  const [, service, nodeId] = NODE_URI.exec(claim) ?? [];
  const role = NODE_ROLES.find((each) => each === service);
  return role === undefined || nodeId === undefined || further.length > 0 ? {} : { node: { role, nodeId } };
}

/** Names the holder of a certificate in an error message. */
export function describeIdentity({ commonName, node }: CertifiedIdentity): string {
  if (node !== undefined) return `${node.role} node ${node.nodeId}`;
  return commonName === undefined ? 'no user or node' : `user ${commonName}`;
}
