import type { X509Certificate } from 'node:crypto';
import { isIP, isIPv6, SocketAddress } from 'node:net';
import { SynodError } from '@synod/runtime';
import type { Profile } from './authority';

/** Node or user that a certificate identifies. The name of a node is its node id, and the role is its service. */
export type Holder =
  | { readonly kind: 'node'; readonly name: string; readonly role: string; readonly hosts: readonly string[] }
  | { readonly kind: 'user'; readonly name: string };

const NODE_URI = 'synod://node/';
/** Pattern for names that need no escaping in a file name, a URI or a common name. RFC 5280 limits common names to 64 characters. */
const NAME = /^\w[\w.@-]{0,63}$/;
const HOST_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*$/;

/**
 * Name and role in the web console's certificate. The certificate is valid only for server authentication, so it cannot be used to access
 * the cluster.
 */
export const CONSOLE = { kind: 'node', name: 'console', role: 'console' } as const;

/** Returns the certificate fields for a node or a user. Only nodes get a `synod://node/` URI, and only nodes may act as servers. */
export function profileOf(holder: Holder): Profile {
  if (holder.kind === 'user') return { commonName: holder.name, hosts: [], uris: [], usages: ['clientAuth'] };
  const { name, role, hosts } = holder;
  const usages: Profile['usages'] = role === CONSOLE.role ? ['serverAuth'] : ['serverAuth', 'clientAuth'];
  return { commonName: name, hosts, uris: [`${NODE_URI}${role}/${name}`], usages };
}

/** Returns the user or node to which a certificate was issued. Does not verify the certificate, so use it only for listing and renewal. */
export function holderOf({ subject, subjectAltName = '' }: X509Certificate): Holder {
  const namesAfter = (prefix: string): string[] =>
    subjectAltName.split(', ').flatMap((entry) => (entry.startsWith(prefix) ? [entry.slice(prefix.length)] : []));
  const [node] = namesAfter(`URI:${NODE_URI}`);
  if (node === undefined) return { kind: 'user', name: /^CN=(.*)$/m.exec(subject)?.[1] ?? '' };
  const [role = '', name = ''] = node.split('/');
  // OpenSSL writes `::1` as `0:0:0:0:0:0:0:1`.
  const addresses = namesAfter('IP Address:').map((address) =>
    isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address,
  );
  return { kind: 'node', name, role, hosts: [...namesAfter('DNS:'), ...addresses] };
}

/**
 * Checks that the name and hosts of a node or user are valid in a certificate.
 * @throws {SynodError} `invalid-argument` otherwise
 */
export function checkHolder(holder: Holder): void {
  if (!NAME.test(holder.name)) {
    throw new SynodError(
      'invalid-argument',
      `a certificate cannot name the ${holder.kind} "${holder.name}"; use up to 64 letters, digits and _ . @ -, and begin with a letter or digit`,
    );
  }
  for (const host of holder.kind === 'node' ? holder.hosts : []) {
    if (isIP(host) !== 0 || HOST_NAME.test(host)) continue;
    throw new SynodError('invalid-argument', `"${host}" is not a host; use a name or an IP address, without a port`);
  }
}
