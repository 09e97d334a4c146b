import type { EtcdCredentials } from '@synod/metadata';
import { clientTlsFiles, type TlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { ConnectOptions } from './api/synod';
import { localCluster } from './local-cluster';

/** Certificates and credentials of a connection. */
export interface Identity {
  readonly tls: TlsFiles | undefined;
  readonly credentials: EtcdCredentials | undefined;
}

type Login = { readonly [Name in 'user' | 'password' | 'token']?: string | undefined };

/**
 * Returns the certificates and credentials for `connect`. The login (user, password or token) comes from the options. If the options
 * contain no login and TLS is on, the login comes from environment variables.
 * @throws {SynodError} `invalid-argument` if the settings contradict each other or are incomplete
 */
export function identityOf(options: ConnectOptions, environment: NodeJS.ProcessEnv): Identity {
  const { tls } = options;
  if (tls !== undefined && options.certsDir !== undefined)
    throw invalid('certsDir and tls exclude each other; give one');
  const certsDir = certsDirOf(options, environment);
  const encrypted = tls !== undefined || certsDir !== undefined;
  const { user, password, token } = loginIn(options) ?? (encrypted ? loginInVariables(environment) : {});
  const credentials = credentialsOf(user, password, token);
  if (tls === undefined && certsDir !== undefined) {
    return { tls: clientTlsFiles(certsDir, credentials === undefined ? (user ?? 'root') : undefined), credentials };
  }
  if (user !== undefined && credentials === undefined) {
    throw invalid(`user ${user} needs a password, or a certsDir with the user's certificate`);
  }
  return { tls: tls && tlsFiles(tls), credentials };
}

/**
 * Returns the login from the options; undefined if they contain no `user`, `password` or `token` property. Throws if such a property exists
 * but neither a user nor a token has a value. This check keeps an unset secret from silently connecting the client as root.
 */
function loginIn(options: ConnectOptions): Login | undefined {
  const login = { ...options, ...options.credentials };
  if (!['user', 'password', 'token'].some((name) => name in login)) return undefined;
  if (!login.user && !login.token) throw invalid('neither user nor token has a value; give one');
  return login;
}

function loginInVariables(environment: NodeJS.ProcessEnv): Login {
  const [user, password, token] = ['SYNOD_USER', 'SYNOD_PASSWORD', 'SYNOD_TOKEN'].map((name) => {
    if (environment[name] === '') throw invalid(`${name} is empty; give the variable a value, or unset it`);
    return environment[name];
  });
  return { user, password, token };
}

/** Returns the certificate folder. For the local cluster, the default is the folder that `synod up --secure` has created. */
function certsDirOf({ certsDir, endpoints, tls }: ConnectOptions, environment: NodeJS.ProcessEnv): string | undefined {
  const named = certsDir ?? (environment['SYNOD_CERTS_DIR'] || undefined);
  const local = named === undefined ? localCluster() : undefined;
  if (local === undefined) return named;
  const addresses = endpoints ?? environment['SYNOD_ENDPOINTS']?.split(',');
  const isMember = (address: string): boolean => local.endpoints.includes(address.trim().replace(/^https:\/\//, ''));
  return (addresses?.some(isMember) ?? true) && tls === undefined ? local.certsDir : undefined;
}

function credentialsOf(user?: string, password?: string, token?: string): EtcdCredentials | undefined {
  if (password === undefined) return token === undefined ? undefined : { token };
  if (token !== undefined) throw invalid('a password and a token exclude each other; give one');
  if (user === undefined) throw invalid('a password needs a user');
  return { user, password };
}

function tlsFiles({ ca, cert, key }: NonNullable<ConnectOptions['tls']>): TlsFiles {
  const files = { ca: { path: ca, name: 'tls.ca' } };
  if (cert === undefined && key === undefined) return files;
  if (cert === undefined || key === undefined) throw invalid('tls.cert and tls.key belong together; give both or none');
  return { ...files, identity: { cert: { path: cert, name: 'tls.cert' }, key: { path: key, name: 'tls.key' } } };
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
