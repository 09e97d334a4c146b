import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import type * as X509 from '@peculiar/x509';
import { CERTIFICATE_BACKDATE_MS } from '@synod/runtime';

/** Key algorithm: ECDSA on the curve P-256. Every TLS library supports this curve, and its handshakes are cheap. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Certificate and its private key, both in PEM format. */
export interface KeyedCertificate {
  readonly cert: string;
  readonly key: string;
}

/** Period in which a certificate is valid. */
export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** Names and permitted uses of a certificate. */
export interface Profile {
  readonly commonName: string;
  /** Host names and IP addresses of a server. */
  readonly hosts: readonly string[];
  readonly uris: readonly string[];
  readonly usages: readonly ('serverAuth' | 'clientAuth')[];
}

/** Returns a period that began an hour ago and ends `lifetimeMs` from now. */
export function validFor(lifetimeMs: number): Validity {
  return { notBefore: new Date(Date.now() - CERTIFICATE_BACKDATE_MS), notAfter: new Date(Date.now() + lifetimeMs) };
}

/** Certificate authority (RFC 5280). Signs certificates and revocation lists in memory. */
export class Authority {
  constructor(readonly own: KeyedCertificate) {}

  /** Creates a certificate authority with a new key. Its certificate does not permit intermediate authorities. */
  static async create(name: string, validity: Validity): Promise<Authority> {
    const x509 = await loadX509();
    const extensions = [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    ];
    return new Authority(await certifyNewKey(name, extensions, validity));
  }

  /** Creates a key and signs a certificate for the key. */
  async issue(profile: Profile, validity: Validity): Promise<KeyedCertificate> {
    return certifyNewKey(profile.commonName, await extensionsOf(profile), validity, await this.signer());
  }

  /** Returns a revocation list that names the given certificates. The certificates and the list are in PEM format. */
  async revocationList(certificates: readonly string[]): Promise<string> {
    const x509 = await loadX509();
    const { certificate, key } = await this.signer();
    const list = await x509.X509CrlGenerator.create({
      issuer: certificate.subjectName,
      thisUpdate: new Date(),
      signingAlgorithm: ALGORITHM,
      signingKey: key,
      entries: certificates.map((pem) => ({ serialNumber: new x509.X509Certificate(pem).serialNumber })),
    });
    return x509.PemConverter.encode(list.rawData, 'X509 CRL');
  }

  private async signer(): Promise<Signer> {
    const x509 = await loadX509();
    const pkcs8 = createPrivateKey(this.own.key).export({ type: 'pkcs8', format: 'der' });
    return {
      certificate: new x509.X509Certificate(this.own.cert),
      key: await webcrypto.subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']),
    };
  }
}

/** Creates a key and a self-signed certificate. Such a certificate allows encryption, but proves no identity. */
export async function selfSigned(profile: Profile, validity: Validity): Promise<KeyedCertificate> {
  return certifyNewKey(profile.commonName, await extensionsOf(profile), validity);
}

interface Signer {
  readonly certificate: X509.X509Certificate;
  readonly key: webcrypto.CryptoKey;
}

/** Creates a key and its certificate, with a random serial number. Without `signer`, the certificate is self-signed. */
async function certifyNewKey(
  commonName: string,
  extensions: readonly X509.Extension[],
  validity: Validity,
  signer?: Signer,
): Promise<KeyedCertificate> {
  const x509 = await loadX509();
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const subject = [{ CN: [commonName] }];
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: signer?.certificate.subjectName ?? subject,
    ...validity,
    publicKey,
    signingAlgorithm: ALGORITHM,
    signingKey: signer?.key ?? privateKey,
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(signer?.certificate.publicKey ?? publicKey),
    ],
  });
  return {
    cert: `${certificate.toString('pem')}\n`,
    key: KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

async function extensionsOf({ hosts, uris, usages }: Profile): Promise<X509.Extension[]> {
  const x509 = await loadX509();
  const names = [
    ...hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const),
    ...uris.map((value) => ({ type: 'url', value }) as const),
  ];
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
    ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
  ];
}

/** Loads the X.509 library on first use. Loading takes some tenths of a second, and most processes sign nothing. */
async function loadX509(): Promise<typeof X509> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}
