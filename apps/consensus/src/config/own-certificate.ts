import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { type Profile, selfSigned, validFor, writeCertificate } from '@synod/certificates';
import { parseAddress } from '@synod/rpc';
import type { Served } from './addresses';

const YEAR_MS = 365 * 24 * 3_600_000;

/**
 * Creates a self-signed certificate for a port's addresses if automatic TLS is on (etcd's `--auto-tls` and `--peer-auto-tls`). Keeps an
 * existing certificate that is still valid.
 */
export async function createCertificate({
  tls,
  ownCertificateYears: years,
  listeners,
  advertised,
}: Served): Promise<void> {
  const identity = tls?.identity;
  if (years === undefined || identity === undefined || isCurrent(identity.cert.path)) return;
  const hosts = new Set([...listeners, ...advertised].map(({ address }) => parseAddress(address).host));
  const profile: Profile = { commonName: 'synod', hosts: [...hosts], uris: [], usages: ['serverAuth'] };
  const files = { cert: identity.cert.path, key: identity.key.path };
  writeCertificate(files, await selfSigned(profile, validFor(years * YEAR_MS)));
}

function isCurrent(file: string): boolean {
  return existsSync(file) && Date.parse(new X509Certificate(readFileSync(file)).validTo) > Date.now();
}
