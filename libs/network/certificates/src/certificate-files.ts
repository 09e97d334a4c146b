import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { KeyedCertificate } from './authority';

/** Paths of a certificate and its key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/**
 * Writes a certificate and its key. Only the file's owner may read the key. Each file is replaced atomically, because running nodes watch
 * the files. Between the two replacements, the certificate and the key do not match, so a node keeps using its previous certificate.
 */
export function writeCertificate(files: CertificateFiles, { cert, key }: KeyedCertificate): void {
  const drafts = { cert: writeDraft(files.cert, cert, 0o644), key: writeDraft(files.key, key, 0o600) };
  // The certificate goes first. After a crash during a rotation, `ca.pem` then still has a certificate for the key in `ca.key`.
  renameSync(drafts.cert, files.cert);
  renameSync(drafts.key, files.key);
}

/** Copies a certificate or a key with its mode, and replaces the target atomically. */
export function copyFile(from: string, to: string): void {
  renameSync(writeDraft(to, readFileSync(from, 'utf8'), statSync(from).mode & 0o777), to);
}

/** Writes a temporary file beside `file`, and returns the temporary path. */
function writeDraft(file: string, text: string, mode: number): string {
  const draft = `${file}.${randomUUID()}.tmp`;
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  writeFileSync(draft, text, { mode, flag: 'wx', flush: true });
  return draft;
}
