import { createPublicKey, createPrivateKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { KEY_TYPES, type JwtOptions, type SignMethod } from './jwt-tokens';

/** Type of the tokens that a member issues. For JWT, also the algorithm and the keys. */
export type TokenOptions = { readonly kind: 'simple' } | ({ readonly kind: 'jwt' } & JwtOptions);

const DURATION_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;
const DEFAULT_TTL_MS = 5 * DURATION_MS.m;
/** Curve of each ECDSA algorithm. Source: RFC 7518, §3.4. */
const CURVES: Partial<Record<SignMethod, string>> = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' };

/**
 * Parses the value of etcd's flag `--auth-token`: `simple`, or `jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m`. Without
 * `priv-key`, a member can only verify tokens. For HMAC algorithms, `priv-key` is the secret that all members share.
 * @throws {Error} if the value is invalid; the message names the mistake
 */
export function readTokenOptions(text: string): TokenOptions {
  const [kind, ...parts] = text.split(',');
  if (kind === 'simple' && parts.length === 0) return { kind };
  if (kind !== 'jwt') throw new Error('expected simple, or jwt with its options');
  const options = new Map<string, string>();
  for (const part of parts) {
    const [name = '', value = '', ...rest] = part.split('=');
    if (!['sign-method', 'pub-key', 'priv-key', 'ttl'].includes(name) || value === '' || rest.length > 0) {
      throw new Error(`${part}: expected one of sign-method=, pub-key=, priv-key=, ttl=`);
    }
    if (options.has(name)) throw new Error(`${name} occurs twice`);
    options.set(name, value);
  }
  const method = options.get('sign-method');
  if (!isSignMethod(method)) throw new Error(`sign-method: expected one of ${Object.keys(KEY_TYPES).join(', ')}`);
  return { kind, method, ttlMs: durationOf(options.get('ttl')), ...keysOf(method, options) };
}

function isSignMethod(name: string | undefined): name is SignMethod {
  return name !== undefined && Object.hasOwn(KEY_TYPES, name);
}

function durationOf(text: string | undefined): number {
  if (text === undefined) return DEFAULT_TTL_MS;
  const [, count = '', unit = ''] = /^(\d+)(ms|s|m|h)$/.exec(text) ?? [];
  const ms = Number(count) * (DURATION_MS[unit as keyof typeof DURATION_MS] ?? 0);
  if (!(ms > 0)) throw new Error(`ttl=${text}: expected a duration such as 10m`);
  return ms;
}

function keysOf(
  method: SignMethod,
  options: ReadonlyMap<string, string>,
): Pick<JwtOptions, 'verifyingKey' | 'signingKey'> {
  const [privateFile, publicFile] = [options.get('priv-key'), options.get('pub-key')];
  if (KEY_TYPES[method] === 'secret') {
    if (privateFile === undefined) throw new Error(`${method} needs priv-key, the secret that all members share`);
    const secret = createSecretKey(readFileSync(privateFile));
    if (secret.symmetricKeySize === 0) throw new Error(`${privateFile} is empty, so anybody could sign tokens`);
    return { verifyingKey: secret, signingKey: secret };
  }
  const signingKey = privateFile === undefined ? undefined : keyIn(privateFile, createPrivateKey);
  const given = publicFile === undefined ? undefined : keyIn(publicFile, createPublicKey);
  if (signingKey === undefined && given === undefined) throw new Error(`${method} needs pub-key or priv-key`);
  const own = signingKey === undefined ? undefined : createPublicKey(signingKey);
  const verifyingKey = given ?? own;
  if (verifyingKey === undefined || !fits(method, verifyingKey)) throw new Error(`the keys do not fit ${method}`);
  if (own !== undefined && !own.equals(verifyingKey)) throw new Error('pub-key and priv-key are not a pair');
  return { verifyingKey, signingKey };
}

function keyIn(file: string, read: (pem: Buffer) => KeyObject): KeyObject {
  try {
    return read(readFileSync(file));
  } catch (error) {
    throw new Error(`${file} does not contain a readable key: ${(error as Error).message}`, { cause: error });
  }
}

function fits(method: SignMethod, { asymmetricKeyType, asymmetricKeyDetails }: KeyObject): boolean {
  if (asymmetricKeyType !== KEY_TYPES[method]) return false;
  return asymmetricKeyType !== 'ec' || asymmetricKeyDetails?.namedCurve === CURVES[method];
}
