import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { makePrivate, PRIVATE_FOLDER, SynodError } from '@synod/runtime';
import { Authority, validFor, type Validity } from './authority';
import { type CertificateFiles, copyFile, writeCertificate } from './certificate-files';
import { checkHolder, type Holder, holderOf, profileOf } from './holder';

export const DAY_MS = 24 * 3_600_000;
/** Default lifetimes of certificates. */
export const LIFETIME_DAYS = { authority: 3_650, holder: 365 };
/** Remaining lifetime below which a certificate counts as `expiring`. */
const EXPIRING_MS = 30 * DAY_MS;
const SUBFOLDERS = { node: 'nodes', user: 'users' } as const;

/** Description of one certificate in a `CertsFolder`. */
export interface ListedCertificate {
  readonly holder: Holder | { readonly kind: 'authority'; readonly name: string };
  readonly file: string;
  readonly notAfter: Date;
  /** State of the certificate. `foreign` means that no authority in `ca.pem` signed the certificate. */
  readonly state: 'valid' | 'expiring' | 'expired' | 'not-yet-valid' | 'foreign' | 'wrong-key';
}

/**
 * Folder with the certificates of a cluster, as `--certs-dir` expects:
 *
 *     ca.pem  ca.key  nodes/<node id>.pem|.key  users/<name>.pem|.key  hosts/<host>/
 *
 * Methods throw a `SynodError` of kind `failed-precondition` if a file that they need is missing or damaged.
 */
export class CertsFolder {
  readonly authorityFiles: CertificateFiles;

  constructor(readonly path: string) {
    this.authorityFiles = filesAt(path, 'ca');
  }

  filesOf({ kind, name }: Pick<Holder, 'kind' | 'name'>): CertificateFiles {
    return filesAt(path.join(this.path, SUBFOLDERS[kind]), name);
  }

  /** Creates the certificate authority. Fails if one already exists. */
  async create(): Promise<void> {
    if (existsSync(this.authorityFiles.cert) || existsSync(this.authorityFiles.key)) {
      throw refusal(`${this.path} has an authority already; use "synod certs add", or another folder`);
    }
    writeCertificate(this.authorityFiles, (await newAuthority()).own);
    await this.makePrivate();
  }

  /**
   * Closes the certificates to other accounts, and hides them from Git.
   * @returns false if the folder has other files too, so that Git can see the authority's key
   */
  async makePrivate(): Promise<boolean> {
    const subfolders = Object.values(SUBFOLDERS);
    const { isShared } = await makePrivate(this.path, ['ca.pem*', 'ca.key*', ...subfolders, 'hosts']);
    if (!isShared) return true;
    for (const folder of subfolders.map((name) => path.join(this.path, name)).filter(existsSync))
      await makePrivate(folder, ['*.pem', '*.key', '*.tmp']);
    return false;
  }

  /** Writes a new key and certificate for a node or user, and replaces any earlier files. */
  async issue(holder: Holder, validity: Validity = validFor(LIFETIME_DAYS.holder * DAY_MS)): Promise<CertificateFiles> {
    checkHolder(holder);
    const authority = this.signingAuthority();
    if (new Date(new X509Certificate(authority.own.cert).validTo) < validity.notAfter) {
      throw refusal(
        `the authority in ${this.path} expires before the new certificate would; choose fewer --days, or run "synod certs rotate"`,
      );
    }
    const files = this.filesOf(holder);
    writeCertificate(files, await authority.issue(profileOf(holder), validity));
    return files;
  }

  /** Issues a certificate to each given node or user that lacks a valid one. First creates the certificate authority, if needed. */
  async ensure(holders: readonly Holder[]): Promise<void> {
    if (!existsSync(this.authorityFiles.cert)) await this.create();
    const states = new Map(this.list().map(({ file, state }) => [file, state]));
    for (const holder of holders) {
      if (states.get(this.filesOf(holder).cert) !== 'valid') await this.issue(holder);
    }
    await this.makePrivate();
  }

  /** Lists the certificates: first those of authorities, then of nodes, then of users. Does not need `ca.key`. */
  list(): ListedCertificate[] {
    const trusted = this.trusted();
    const authorities = trusted.map((certificate): ListedCertificate => ({
      holder: { kind: 'authority', name: holderOf(certificate).name },
      file: this.authorityFiles.cert,
      notAfter: new Date(certificate.validTo),
      state: stateByDate(certificate),
    }));
    return [...authorities, ...this.issued().map((files) => describe(files, trusted))];
  }

  /** Adds a new certificate authority, which signs all later certificates. Earlier authorities stay trusted until `retire` is called. */
  async rotate(): Promise<void> {
    const earlier = this.trusted().map(String).join('');
    const { cert, key } = (await newAuthority()).own;
    writeCertificate(this.authorityFiles, { cert: cert + earlier, key });
  }

  /**
   * Removes all certificate authorities except the newest from `ca.pem`. Fails if any certificate in the folder is not signed by the newest
   * authority.
   */
  retire(): void {
    const { own } = this.signingAuthority();
    const remaining = [new X509Certificate(own.cert)];
    const dependent = this.issued().find((files) => describe(files, remaining).state === 'foreign');
    if (dependent !== undefined) {
      throw refusal(`the newest authority did not sign ${dependent.cert}; run "synod certs renew", or delete the file`);
    }
    writeCertificate(this.authorityFiles, own);
  }

  /** Returns the path of the folder with the files that one machine needs. */
  hostFolder(host: string): string {
    return path.join(this.path, 'hosts', host);
  }

  /**
   * Brings the folders of all machines up to date. Each gets `ca.pem`, and the files of the nodes whose certificates name the machine.
   * @param added machines that have no folder yet
   */
  updateHostFolders(added: readonly string[] = []): void {
    for (const host of added) mkdirSync(this.hostFolder(host), PRIVATE_FOLDER);
    const root = this.hostFolder('');
    if (!existsSync(root)) return;
    const nodes = this.list().flatMap(({ holder }) => (holder.kind === 'node' ? [holder] : []));
    for (const entry of readdirSync(root, { withFileTypes: true }).filter((each) => each.isDirectory())) {
      const target = new CertsFolder(this.hostFolder(entry.name));
      const own = nodes.filter(({ hosts }) => hosts.includes(entry.name));
      copyFile(this.authorityFiles.cert, target.authorityFiles.cert);
      for (const node of own) {
        const [from, to] = [this.filesOf(node), target.filesOf(node)];
        copyFile(from.cert, to.cert);
        if (existsSync(from.key)) copyFile(from.key, to.key);
      }
      const kept = own.map((node) => target.filesOf(node).cert);
      for (const { cert, key } of target.issued().filter(({ cert }) => !kept.includes(cert)))
        for (const file of [cert, key]) rmSync(file, { force: true });
    }
  }

  private trusted(): X509Certificate[] {
    const { cert } = this.authorityFiles;
    if (!existsSync(cert)) throw refusal(`${cert} does not exist; run "synod certs create", or correct --certs-dir`);
    return readPem(cert, (text) =>
      text.split(/(?<=-----END CERTIFICATE-----)(?=[^]*-----BEGIN)/).map(parseCertificate),
    );
  }

  private signingAuthority(): Authority {
    const trusted = this.trusted();
    const { cert, key } = this.authorityFiles;
    if (!existsSync(key)) throw refusal(`${key} does not exist; issue certificates where the authority's key is kept`);
    const privateKey = readPem(key, createPrivateKey);
    const certificate = trusted.find((each) => each.checkPrivateKey(privateKey));
    if (certificate === undefined)
      throw refusal(`${key} is not the key of an authority in ${cert}; restore both files`);
    return new Authority({ cert: certificate.toString(), key: readFileSync(key, 'utf8') });
  }

  /** Returns the certificate files of all nodes and users. */
  private issued(): CertificateFiles[] {
    const folders = Object.values(SUBFOLDERS).map((name) => path.join(this.path, name));
    return folders.filter(existsSync).flatMap((folder) => {
      const names = readdirSync(folder).filter((name) => name.endsWith('.pem'));
      return names.sort().map((name) => filesAt(folder, path.basename(name, '.pem')));
    });
  }
}

function filesAt(folder: string, name: string): CertificateFiles {
  return { cert: path.join(folder, `${name}.pem`), key: path.join(folder, `${name}.key`) };
}

/** Creates an authority with a random name, so that people and TLS libraries can tell two authorities apart. */
function newAuthority(): Promise<Authority> {
  return Authority.create(`synod-${randomBytes(4).toString('hex')}`, validFor(LIFETIME_DAYS.authority * DAY_MS));
}

function describe({ cert, key }: CertificateFiles, trusted: readonly X509Certificate[]): ListedCertificate {
  const certificate = readPem(cert, parseCertificate);
  const listed = { holder: holderOf(certificate), file: cert, notAfter: new Date(certificate.validTo) };
  if (!trusted.some(({ publicKey }) => certificate.verify(publicKey))) return { ...listed, state: 'foreign' };
  // A missing key is no fault: an operator may have moved the key to its holder.
  const hasWrongKey = existsSync(key) && !certificate.checkPrivateKey(readPem(key, createPrivateKey));
  return { ...listed, state: hasWrongKey ? 'wrong-key' : stateByDate(certificate) };
}

function stateByDate({ validFrom, validTo }: X509Certificate): ListedCertificate['state'] {
  if (Date.parse(validFrom) > Date.now()) return 'not-yet-valid';
  const leftMs = Date.parse(validTo) - Date.now();
  if (leftMs < 0) return 'expired';
  return leftMs < EXPIRING_MS ? 'expiring' : 'valid';
}

function parseCertificate(pem: string): X509Certificate {
  return new X509Certificate(pem);
}

function readPem<T>(file: string, parse: (text: string) => T): T {
  const text = readFileSync(file, 'utf8');
  try {
    return parse(text);
  } catch {
    throw refusal(`${file} is damaged, or is not in PEM format; restore the file`);
  }
}

function refusal(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
