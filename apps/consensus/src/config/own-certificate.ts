import { webcrypto, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import path from 'node:path';
import { parseAddress } from '@synod/rpc';
import type { Served } from './config';

/** Algorithm of auto-generated certificates; the same as in etcd. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-521', hash: 'SHA-512' };
const LIFETIME_MS = 365 * 24 * 3_600_000;

/**
 * Creates a self-signed certificate for a port's addresses if automatic TLS is on (etcd's `--auto-tls` and `--peer-auto-tls`). Keeps an
 * existing certificate that is still valid.
 */
export async function createCertificate({ tls, createsCertificate, listeners, advertised }: Served): Promise<void> {
  const identity = tls?.identity;
  if (!createsCertificate || identity === undefined || isCurrent(identity.cert.path)) return;
  // Load the library only when it is needed, because this takes some tenths of a second.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const hosts = new Set([...listeners, ...advertised].map(({ address }) => parseAddress(address).host));
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: 'O=synod',
    notBefore: new Date(),
    notAfter: new Date(Date.now() + LIFETIME_MS),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyEncipherment, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(
        [...hosts].map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      ),
    ],
  });
  const key = await webcrypto.subtle.exportKey('pkcs8', keys.privateKey);
  mkdirSync(path.dirname(identity.cert.path), { recursive: true, mode: 0o700 });
  writeFileSync(identity.key.path, x509.PemConverter.encode(key, 'PRIVATE KEY'), { mode: 0o600 });
  writeFileSync(identity.cert.path, certificate.toString('pem'));
}

function isCurrent(file: string): boolean {
  return existsSync(file) && Date.parse(new X509Certificate(readFileSync(file)).validTo) > Date.now();
}
