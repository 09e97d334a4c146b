import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  Authority,
  type CertificateFiles,
  DAY_MS,
  type Profile,
  validFor,
  writeCertificate,
} from '@synod/certificates';

export type IssuedFiles = CertificateFiles;

const BOTH_ENDS: Profile['usages'] = ['serverAuth', 'clientAuth'];

/**
 * Certificate authority for one test. It issues certificates like those in a typical etcd deployment: they contain no Synod role, and are
 * valid for both servers and clients.
 */
export class TestAuthority {
  private constructor(private readonly authority: Authority) {}

  static async create(name: string): Promise<TestAuthority> {
    return new TestAuthority(await Authority.create(name, validFor(DAY_MS)));
  }

  get pem(): string {
    return this.authority.own.cert;
  }

  /** Writes the certificate of the authority, and returns the path of the file. */
  write(folder: string, name: string): string {
    const file = path.join(folder, `${name}.pem`);
    writeFileSync(file, this.pem);
    return file;
  }

  /** Writes a certificate as `NAME.pem`, and its key as `NAME.key`. Overwrites existing files. */
  async issue(
    folder: string,
    name: string,
    { hosts = ['localhost', '127.0.0.1'], validForMs = DAY_MS, usages = BOTH_ENDS } = {},
  ): Promise<IssuedFiles> {
    const profile: Profile = { commonName: name, hosts, uris: [], usages };
    const files = { cert: path.join(folder, `${name}.pem`), key: path.join(folder, `${name}.key`) };
    writeCertificate(files, await this.authority.issue(profile, validFor(validForMs)));
    return files;
  }

  /** Writes a certificate revocation list to `NAME.crl`, and returns the path of the file. */
  async revoke(folder: string, name: string, certificates: readonly string[]): Promise<string> {
    const file = path.join(folder, `${name}.crl`);
    writeFileSync(file, await this.authority.revocationList(certificates.map((each) => readFileSync(each, 'utf8'))));
    return file;
  }
}
