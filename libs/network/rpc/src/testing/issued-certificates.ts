import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type IssuedFiles, TestAuthority } from '@synod/test-authority';

/** Certificates for tests, in a temporary folder. The test must delete the folder. */
export interface IssuedCertificates {
  readonly folder: string;
  readonly authority: TestAuthority;
  /** Another certificate authority, which servers and clients do not trust. */
  readonly stranger: TestAuthority;
  /** Path of the CA certificate (`authority`). */
  readonly ca: string;
  readonly server: IssuedFiles;
  readonly client: IssuedFiles;
}

export async function issueCertificates(): Promise<IssuedCertificates> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-tls-'));
  const authority = await TestAuthority.create('authority');
  const stranger = await TestAuthority.create('stranger');
  const ca = authority.write(folder, 'ca');
  const server = await authority.issue(folder, 'server');
  const client = await authority.issue(folder, 'client');
  return { folder, authority, stranger, ca, server, client };
}
