import type { PeerCertificate } from 'node:tls';
import { CERTIFICATE_BACKDATE_MS, type CertifiedNode, NODE_ROLES } from '@synod/runtime';

/** User or node that a verified certificate identifies. Invariant `node-or-user`: it never names both. */
export interface CertifiedIdentity {
  /** Common name in a user's certificate. */
  readonly commonName?: string | undefined;
  /** Time at which a user's certificate was issued, rounded down to a second. */
  readonly certifiedAtMs?: number | undefined;
  /** Role and id in a node's certificate. */
  readonly node?: CertifiedNode | undefined;
}

const NODE_URI = /^URI:synod:\/\/node\/([a-z-]+)\/([\w.-]+)$/;

/**
 * Returns the node or user that a certificate identifies, based on its subject alternative names:
 * - exactly one `synod://node/<role>/<node id>`: a node
 * - no `synod:` name: a user
 * - a malformed `synod:` name, or several: nobody
 */
export function identityIn({
  subject,
  subjectaltname = '',
  valid_from: validFrom = '',
}: Partial<PeerCertificate> = {}): CertifiedIdentity {
  // Node.js escapes commas within a name, so one name cannot pass for two.
  const [claim, ...further] = subjectaltname.split(', ').filter((name) => /^URI:"?synod:/i.test(name));
  if (claim === undefined) {
    const name: unknown = subject?.CN;
    if (typeof name !== 'string' || name === '') return {};
    return { commonName: name, certifiedAtMs: Date.parse(validFrom) + CERTIFICATE_BACKDATE_MS };
  }
  const [, service, nodeId] = NODE_URI.exec(claim) ?? [];
  const role = NODE_ROLES.find((each) => each === service);
  return role === undefined || nodeId === undefined || further.length > 0 ? {} : { node: { role, nodeId } };
}

/** Describes the owner of a certificate, for error messages. */
export function describeIdentity({ commonName, node }: CertifiedIdentity): string {
  if (node !== undefined) return `${node.role} node ${node.nodeId}`;
  return commonName === undefined ? 'no user or node' : `user ${commonName}`;
}
