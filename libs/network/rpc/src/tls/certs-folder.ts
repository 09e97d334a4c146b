import path from 'node:path';
import type { CertifiedNode } from '@synod/runtime';
import type { NamedFile, TlsFiles } from './tls-files';

/**
 * Returns the paths of a node's TLS files in a secure cluster.
 * @param port a `client` port also admits callers without a certificate; a `peer` port admits only nodes of the same role
 */
export function nodeTlsFiles(certsDir: string, node: CertifiedNode, port: 'client' | 'peer'): TlsFiles {
  return {
    ca: fileIn(certsDir, 'ca.pem'),
    identity: pairIn(certsDir, `nodes/${node.nodeId}`),
    cluster: { node, port },
  };
}

/**
 * Returns the paths of a client's TLS files in the certificate folder of a secure cluster.
 * @param user owner of the client certificate; absent for a client that has a password or a token
 */
export function clientTlsFiles(certsDir: string, user?: string): TlsFiles {
  const identity = user === undefined ? {} : { identity: pairIn(certsDir, `users/${user}`) };
  return { ca: fileIn(certsDir, 'ca.pem'), ...identity, cluster: {} };
}

function pairIn(certsDir: string, base: string): NonNullable<TlsFiles['identity']> {
  return { cert: fileIn(certsDir, `${base}.pem`), key: fileIn(certsDir, `${base}.key`) };
}

function fileIn(certsDir: string, name: string): NamedFile {
  return { name: '--certs-dir', path: path.join(certsDir, name) };
}
