import { existsSync } from 'node:fs';
import { CertsFolder } from '@synod/certificates';
import { type EtcdCredentials, readCredentials } from '@synod/metadata';
import { clientTlsFiles, type TlsFiles } from '@synod/rpc';
import { UsageError } from '@synod/service-kit';

/**
 * Command-line options that select the certificates and the user. No option accepts a secret, because arguments are visible in process
 * lists.
 */
export interface IdentityOptions {
  readonly certsDir?: string;
  readonly user?: string;
  readonly credentials?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** Sources of the user's credentials, in addition to the command-line options. */
export interface IdentitySources {
  readonly env: NodeJS.ProcessEnv;
  /** Certificate folder of the local cluster. Set only if the command connects to the local cluster and that cluster is secure. */
  readonly localCertsDir?: string | undefined;
  /** Function that prompts for a user's password. The field is undefined if there is no terminal. */
  readonly askPassword?: ((user: string) => Promise<string>) | undefined;
}

/** Certificates and credentials with which a command calls the cluster. */
export interface Identity {
  readonly tls?: TlsFiles;
  readonly credentials?: EtcdCredentials;
  /** Certificate folder of a secure cluster. */
  readonly certsDir?: string;
  /** User to authenticate as, with that user's certificate from `certsDir`. Never set together with `credentials`. */
  readonly certifiedUser?: string;
}

/**
 * Chooses the user that a command authenticates as. Options take precedence over environment variables. By default, the command uses root's
 * certificate.
 * @throws {UsageError} if the settings are incomplete
 */
export async function identityOf(options: IdentityOptions, sources: IdentitySources): Promise<Identity> {
  const { env, localCertsDir, askPassword } = sources;
  const user = options.user ?? (env['SYNOD_USER'] || undefined);
  if (user !== undefined) checkUserName(user);
  const certsDir = options.certsDir ?? (env['SYNOD_CERTS_DIR'] || localCertsDir);
  const etcdTls = etcdTlsOf(options);
  if (certsDir === undefined || etcdTls !== undefined) {
    if (options.user !== undefined) throw new UsageError('--user needs the --certs-dir of a secure cluster');
    // SYNOD_PASSWORD and SYNOD_TOKEN are not sent: the secrets of a secure cluster must not travel in the clear.
    const file = options.credentials ?? env['SYNOD_CREDENTIALS'];
    return { ...(etcdTls && { tls: etcdTls }), ...(file ? { credentials: credentialsIn(file) } : {}) };
  }

  const secured = { certsDir, tls: clientTlsFiles(certsDir) };
  const credentials = credentialsOf(options, env, user);
  if (credentials !== undefined) return { ...secured, credentials };

  const certifiedUser = user ?? 'root';
  const { key } = new CertsFolder(certsDir).filesOf({ kind: 'user', name: certifiedUser });
  if (existsSync(key)) return { certsDir, certifiedUser, tls: clientTlsFiles(certsDir, certifiedUser) };
  if (user === undefined)
    throw new UsageError(`${key} does not exist; give --user, set SYNOD_TOKEN, or correct --certs-dir`);
  if (askPassword === undefined) throw new UsageError(`${key} does not exist; set SYNOD_PASSWORD for the user ${user}`);
  return { ...secured, credentials: { user, password: await askPassword(user) } };
}

/** Refuses variables that are set but empty, as after `NAME=$MISSPELT`. Their defaults are another user or another cluster. */
export function checkNotEmpty(env: NodeJS.ProcessEnv, ...names: readonly string[]): void {
  const empty = names.find((name) => env[name] === '');
  if (empty !== undefined) throw new UsageError(`${empty} is empty; give the variable a value, or unset it`);
}

/** Rejects a user name in etcdctl's `user:password` form. Otherwise the password would appear in errors and logs as part of the name. */
export function checkUserName(name: string): void {
  if (name.includes(':')) throw new UsageError('a user name has no colon; give the name without the password');
}

/** Returns the password or token for a secure cluster; undefined if none is given. */
function credentialsOf(options: IdentityOptions, env: NodeJS.ProcessEnv, user?: string): EtcdCredentials | undefined {
  const { SYNOD_TOKEN: token, SYNOD_CREDENTIALS: file, SYNOD_PASSWORD: password } = env;
  if (options.credentials !== undefined) return credentialsIn(options.credentials);
  if (options.user === undefined) {
    // After a failed `SYNOD_TOKEN=$(synod token)`, a script must not continue as root.
    checkNotEmpty(env, 'SYNOD_TOKEN');
    if (token !== undefined) return { token };
    if (file) return credentialsIn(file);
    checkNotEmpty(env, 'SYNOD_CREDENTIALS', 'SYNOD_USER', 'SYNOD_PASSWORD');
  }
  if (!password) return undefined;
  if (user === undefined) throw new UsageError('SYNOD_PASSWORD needs --user or SYNOD_USER');
  return { user, password };
}

function credentialsIn(file: string): EtcdCredentials {
  try {
    return readCredentials(file);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/** Returns the certificates for consensus members that were started with etcd's TLS flags; undefined without `--cacert`. */
function etcdTlsOf({ cacert, cert, key }: IdentityOptions): TlsFiles | undefined {
  if (cert === undefined && key === undefined) {
    return cacert === undefined ? undefined : { ca: { path: cacert, name: '--cacert' } };
  }
  if (cacert === undefined || cert === undefined || key === undefined) {
    throw new UsageError('--cert needs --key and --cacert, and --key needs the other two');
  }
  const identity = { cert: { path: cert, name: '--cert' }, key: { path: key, name: '--key' } };
  return { ca: { path: cacert, name: '--cacert' }, identity };
}
