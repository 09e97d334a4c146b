import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate } from 'node:tls';

/** Returns the certificate of the other end, followed by its issuers. The list is empty if there is no certificate. */
export function chainOf(certificate: Partial<DetailedPeerCertificate> | null): X509Certificate[] {
  if (certificate?.raw === undefined) return [];
  // The certificate of an authority is its own issuer.
  const { issuerCertificate: issuer = certificate } = certificate;
  return [new X509Certificate(certificate.raw), ...(issuer === certificate ? [] : chainOf(issuer))];
}

/** Reports whether the signatures of a certificate chain lead to one of the given CAs. The TLS handshake does the rest of the validation. */
export function leadsTo(
  authorities: readonly X509Certificate[],
  [first, ...issuers]: readonly X509Certificate[],
): boolean {
  if (first === undefined) return false;
  if (authorities.some(({ publicKey }) => first.verify(publicKey))) return true;
  return issuers[0] !== undefined && first.verify(issuers[0].publicKey) && leadsTo(authorities, issuers);
}

/** Returns the earliest expiry in a chain, in milliseconds since 1970; Infinity for an empty chain. */
export function expiryMsOf(chain: readonly X509Certificate[]): number {
  return Math.min(...chain.map(({ validTo }) => Date.parse(validTo)));
}
