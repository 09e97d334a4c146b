import 'reflect-metadata'; // @peculiar/x509 requires this import.
import { webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as x509 from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const HOUR_MS = 3_600_000;

/** Paths of a certificate and its key. */
export interface IssuedFiles {
  readonly cert: string;
  readonly key: string;
}

/** Certificate authority for one test. */
export class TestAuthority {
  private issued = 1;

  private constructor(
    private readonly certificate: x509.X509Certificate,
    private readonly keys: webcrypto.CryptoKeyPair,
  ) {}

  static async create(name: string): Promise<TestAuthority> {
    const keys = await newKeys();
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      serialNumber: '01',
      name: `CN=${name}`,
      ...validity(),
      signingAlgorithm: ALGORITHM,
      keys,
      extensions: [
        new x509.BasicConstraintsExtension(true, 1, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      ],
    });
    return new TestAuthority(certificate, keys);
  }

  get pem(): string {
    return `${this.certificate.toString('pem')}\n`;
  }

  /** Writes the certificate of the authority, and returns the path of the file. */
  write(folder: string, name: string): string {
    const file = path.join(folder, `${name}.pem`);
    writeFileSync(file, this.pem);
    return file;
  }

  /**
   * Writes a certificate for servers and clients as `NAME.pem`, and its key as `NAME.key`. Overwrites existing files.
   */
  async issue(
    folder: string,
    name: string,
    { hosts = ['localhost', '127.0.0.1'], validForMs = 24 * HOUR_MS } = {},
  ): Promise<IssuedFiles> {
    const keys = await newKeys();
    const certificate = await x509.X509CertificateGenerator.create({
      serialNumber: (++this.issued).toString(16).padStart(2, '0'),
      subject: `CN=${name}`,
      issuer: this.certificate.subject,
      ...validity(validForMs),
      signingAlgorithm: ALGORITHM,
      publicKey: keys.publicKey,
      signingKey: this.keys.privateKey,
      extensions: [
        new x509.SubjectAlternativeNameExtension(
          hosts.map((value) => ({ type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const), value })),
        ),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      ],
    });
    const files = { cert: path.join(folder, `${name}.pem`), key: path.join(folder, `${name}.key`) };
    writeFileSync(files.key, pemOf(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey)));
    writeFileSync(files.cert, `${certificate.toString('pem')}\n`);
    return files;
  }

  /** Writes a certificate revocation list to `NAME.crl`, and returns the path of the file. */
  async revoke(folder: string, name: string, certificates: readonly string[]): Promise<string> {
    const list = await x509.X509CrlGenerator.create({
      issuer: this.certificate.subject,
      thisUpdate: new Date(),
      signingAlgorithm: ALGORITHM,
      signingKey: this.keys.privateKey,
      entries: certificates.map((each) => ({
        serialNumber: new x509.X509Certificate(readFileSync(each)).serialNumber,
      })),
    });
    const file = path.join(folder, `${name}.crl`);
    writeFileSync(file, x509.PemConverter.encode(list.rawData, 'X509 CRL'));
    return file;
  }
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function validity(validForMs = 24 * HOUR_MS): { readonly notBefore: Date; readonly notAfter: Date } {
  return { notBefore: new Date(Date.now() - HOUR_MS), notAfter: new Date(Date.now() + validForMs) };
}

function pemOf(pkcs8: ArrayBuffer): string {
  const lines =
    Buffer.from(pkcs8)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN PRIVATE KEY-----\n${lines.join('\n')}\n-----END PRIVATE KEY-----\n`;
}
