import type { KeyObject } from 'node:crypto';
import { createSigner, createVerifier, TokenError } from 'fast-jwt';
import type { Clock } from '@synod/runtime';
import type { AuthRevision } from '../state/auth/auth-space';
import type { TokenHolder, TokenProvider } from './token-provider';

/** Type of key that each signature algorithm needs, by the algorithm's name in a JWT. Source: RFC 7518, §3.1, and RFC 8037, §3.1. */
export const KEY_TYPES = {
  RS256: 'rsa',
  RS384: 'rsa',
  RS512: 'rsa',
  PS256: 'rsa',
  PS384: 'rsa',
  PS512: 'rsa',
  ES256: 'ec',
  ES384: 'ec',
  ES512: 'ec',
  EdDSA: 'ed25519',
  HS256: 'secret',
  HS384: 'secret',
  HS512: 'secret',
} as const;

export type SignMethod = keyof typeof KEY_TYPES;

export interface JwtOptions {
  readonly method: SignMethod;
  /** Key that verifies the signatures of tokens. For an HMAC algorithm it is the shared secret. */
  readonly verifyingKey: KeyObject;
  /** Key that signs new tokens. A member without this key can only verify tokens. */
  readonly signingKey: KeyObject | undefined;
  readonly ttlMs: number;
}

/** Payload of a token. A signature proves its origin, but not the types of its fields. */
type Claims = Readonly<Partial<Record<'aud' | 'exp' | 'revision' | 'username', unknown>>>;

/** Issues and verifies signed tokens (JWT, RFC 7519), as etcd does. A token becomes invalid when users or roles change. */
export class JwtTokens implements TokenProvider {
  readonly logged = false;
  private readonly ttlMs: number;
  private readonly sign: ((claims: Claims) => string) | undefined;
  private readonly verify: (token: string) => Claims;

  constructor(
    { method, signingKey, verifyingKey, ttlMs }: JwtOptions,
    private readonly clock: Pick<Clock, 'wallMs'>,
    /**
     * Cluster id that a token's audience claim must match (RFC 7519, §4.1.3). If undefined, clusters that share a signing key accept each
     * other's tokens, as in etcd.
     */
    private readonly audience?: string,
  ) {
    this.ttlMs = ttlMs;
    this.sign = signingKey && createSigner({ algorithm: method, key: exported(signingKey), noTimestamp: true });
    this.verify = createVerifier({
      // Accept only the configured algorithm. If the token could choose the algorithm, an attacker could choose HMAC and sign with the
      // public key as the secret.
      algorithms: [method],
      key: exported(verifyingKey),
      // The library reads the system's clock, so `identify` checks the time.
      ignoreExpiration: true,
    });
  }

  issue(user: string, revision: AuthRevision): string | undefined {
    const exp = Math.floor((this.clock.wallMs() + this.ttlMs) / 1_000);
    return this.sign?.({ aud: this.audience, exp, revision: Number(revision), username: user });
  }

  identify(token: string): TokenHolder | undefined {
    const { aud, exp, revision, username } = this.claimsOf(token) ?? {};
    if (this.audience !== undefined && aud !== this.audience) return undefined;
    if (typeof exp !== 'number' || exp * 1_000 <= this.clock.wallMs()) return undefined;
    if (typeof username !== 'string' || typeof revision !== 'number' || !Number.isSafeInteger(revision))
      return undefined;
    return { user: username, revision: BigInt(revision) };
  }

  note(): void {
    // Nothing to do when users or roles change. A token contains its auth revision, so the next check finds out that the token is out of
    // date.
  }

  /** Returns the payload of a token; undefined if the token is malformed or has a wrong signature. */
  private claimsOf(token: string): Claims | undefined {
    try {
      return this.verify(token);
    } catch (error) {
      if (error instanceof TokenError) return undefined;
      throw error;
    }
  }
}

/** Returns a key as the library takes it: the bytes of a secret, or PEM text. */
function exported(key: KeyObject): string | Buffer {
  if (key.type === 'secret') return key.export();
  return key.export({ format: 'pem', type: key.type === 'private' ? 'pkcs8' : 'spki' });
}
