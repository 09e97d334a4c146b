import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PRIVATE_FILE, PRIVATE_FOLDER } from '@synod/runtime';
import type { KeyedCertificate } from './authority';

/** Paths of a certificate and its key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/**
 * Writes a certificate and its key. Only their owner may read them. Each file is replaced atomically, because running nodes watch
 * the files. Between the two replacements, the certificate and the key do not match, so a node keeps using its previous certificate.
 */
export function writeCertificate(files: CertificateFiles, { cert, key }: KeyedCertificate): void {
  const drafts = { cert: writeDraft(files.cert, cert), key: writeDraft(files.key, key) };
  // The certificate goes first. After a crash during a rotation, `ca.pem` then still has a certificate for the key in `ca.key`.
  renameSync(drafts.cert, files.cert);
  renameSync(drafts.key, files.key);
}

/** Copies a certificate or a key, and replaces the target atomically. */
export function copyFile(from: string, to: string): void {
  renameSync(writeDraft(to, readFileSync(from, 'utf8')), to);
}

/** Writes a temporary file beside `file`, and returns the temporary path. */
function writeDraft(file: string, text: string): string {
  const draft = `${file}.${randomUUID()}.tmp`;
  mkdirSync(path.dirname(file), PRIVATE_FOLDER);
  writeFileSync(draft, text, { ...PRIVATE_FILE, flag: 'wx', flush: true });
  return draft;
}
