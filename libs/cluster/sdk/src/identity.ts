import { existsSync } from 'node:fs';
import path from 'node:path';
import type { EtcdCredentials } from '@synod/metadata';
import { clientTlsFiles, type TlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { ConnectOptions } from './api/synod';

/** Certificates and credentials of a connection. */
export interface Identity {
  readonly tls: TlsFiles | undefined;
  readonly credentials: EtcdCredentials | undefined;
}

/**
 * Returns the identity for `connect`. If the options name a user or a token, the user, password and token in the environment are ignored.
 * @throws {SynodError} `invalid-argument` if the settings contradict each other or are incomplete
 */
export function identityOf(options: ConnectOptions, environment: NodeJS.ProcessEnv): Identity {
  const variable = (name: string): string | undefined => environment[`SYNOD_${name}`] || undefined;
  const given = { ...options, ...options.credentials };
  // A key that is present but undefined counts too. A missing secret must not turn into the identity of another user.
  const named = ['user', 'password', 'token'].some((name) => name in given);
  const { user, password, token } = named
    ? given
    : { user: variable('USER'), password: variable('PASSWORD'), token: variable('TOKEN') };
  if (named && user === undefined && token === undefined) throw invalid('neither user nor token has a value; give one');
  const credentials = credentialsOf(user, password, token);
  if (options.tls !== undefined) {
    if (options.certsDir !== undefined) throw invalid('certsDir and tls exclude each other; give one');
    return { tls: tlsFiles(options.tls), credentials };
  }
  const isLocal = (options.endpoints ?? variable('ENDPOINTS')) === undefined;
  const certsDir = options.certsDir ?? variable('CERTS_DIR') ?? (isLocal ? localCertsDir() : undefined);
  if (certsDir !== undefined) {
    return { tls: clientTlsFiles(certsDir, credentials === undefined ? (user ?? 'root') : undefined), credentials };
  }
  if (user !== undefined && credentials === undefined) {
    throw invalid(`user ${user} needs a password, or a certsDir with the user's certificate`);
  }
  return { tls: undefined, credentials };
}

/** Returns the certificate folder that `synod up --secure` has created in the working folder, if any. */
function localCertsDir(): string | undefined {
  const folder = path.resolve('.synod', 'certs');
  return existsSync(path.join(folder, 'ca.pem')) ? folder : undefined;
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
