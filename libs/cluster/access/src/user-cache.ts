import { type Clock, SynodError } from '@synod/runtime';
import type { User } from './principal';

/** Proof of a user's identity: a token, or the name and the time of issue of a verified certificate. */
export type Credential =
  { readonly token: string } | { readonly certifiedUser: string; readonly certifiedAtMs: number };

/** Looks up the user who owns a credential, with a linearizable read. Returns undefined if the credential is invalid. */
export type ResolveUser = (credential: Credential) => Promise<User | undefined>;

/** Interval at which a cached credential is verified again while it is in use. */
export const RENEW_US = 1_000_000;
/** Maximum age of cached permissions. Long enough to keep serving requests during an election in the coordination service. */
export const RIGHTS_AGE_US_MAX = 10_000_000;
/** Time for which the result of a lookup awaits its first use, as a multiple of the lookup's duration. */
const UNUSED_LOOKUPS = 4;
/** Maximum number of cached credentials. Token length is also limited, so the cache keys use at most 40 MiB. */
const ENTRIES_MAX = 10_000;
/** Maximum number of concurrent lookups of unknown credentials. */
export const FIRST_LOOKUPS_MAX = 256;
/**
 * Maximum number of concurrent lookups of unknown credentials per host. Prevents a host that guesses tokens from using all of
 * `FIRST_LOOKUPS_MAX`.
 */
export const FIRST_LOOKUPS_PER_HOST_MAX = 32;

interface Entry {
  readonly user: User;
  /** Time at which the lookup of `user` started. The age of this cache entry is measured from that time. */
  readonly askedAtUs: number;
  renewAtUs: number;
  /** Time after which the entry counts as unused. A caller whom a slow lookup has turned away must find the result on its return. */
  idleAtUs: number;
}

/**
 * Cache that maps credentials to users. Frequently used entries are refreshed in the background. Invalid credentials are not cached, so
 * they cannot evict valid entries.
 *
 * Invariant `rights-are-recent`: the cache never returns rights that are older than `RIGHTS_AGE_US_MAX`.
 */
export class UserCache {
  /** Cache entries, from least to most recently refreshed. */
  private readonly entries = new Map<string, Entry>();
  private readonly lookups = new Map<string, Promise<User | undefined>>();
  /** Pending lookups of uncached credentials. Maps each credential to the host that sent it. */
  private readonly firstLookups = new Map<string, string>();

  constructor(
    private readonly clock: Clock,
    private readonly resolve: ResolveUser,
  ) {}

  /**
   * Returns the cached user for a credential. Returns undefined if the cache entry is missing, too old or not recently used; the caller
   * must then use `lookUp`.
   */
  peek(credential: Credential): User | undefined {
    const entry = this.entries.get(keyOf(credential));
    const nowUs = this.clock.monotonicUs();
    if (entry === undefined || nowUs > entry.idleAtUs) return undefined;
    if (nowUs - entry.askedAtUs > RIGHTS_AGE_US_MAX) return undefined;
    entry.idleAtUs = Math.max(entry.idleAtUs, nowUs + RENEW_US);
    if (nowUs >= entry.renewAtUs) {
      entry.renewAtUs = nowUs + RENEW_US;
      // After a failure the entry keeps ageing. Once the entry is too old, callers receive the error from `lookUp`.
      this.shareLookup(credential).catch(() => undefined);
    }
    return entry.user;
  }

  /**
   * Asks the coordination service which user owns a credential. Returns undefined if the credential is invalid.
   * @param peer address of the caller, as `host:port`
   * @throws {SynodError} `unavailable` if no up-to-date answer arrives; `overloaded` if too many unknown credentials are being looked up
   */
  async lookUp(credential: Credential, peer: string): Promise<User | undefined> {
    const key = keyOf(credential);
    if (!this.entries.has(key) && !this.lookups.has(key)) this.reserveFirstLookup(key, peer.replace(/:\d+$/, ''));
    return this.shareLookup(credential);
  }

  /** Returns the time from which the age of a credential's rights is measured; undefined if they are not cached. */
  askedAtUs(credential: Credential): number | undefined {
    return this.entries.get(keyOf(credential))?.askedAtUs;
  }

  private reserveFirstLookup(key: string, host: string): void {
    const ofHost = [...this.firstLookups.values()].filter((other) => other === host).length;
    if (this.firstLookups.size >= FIRST_LOOKUPS_MAX || ofHost >= FIRST_LOOKUPS_PER_HOST_MAX) {
      throw new SynodError('overloaded', 'too many unknown credentials are being checked; back off');
    }
    this.firstLookups.set(key, host);
  }

  private shareLookup(credential: Credential): Promise<User | undefined> {
    const key = keyOf(credential);
    let lookup = this.lookups.get(key);
    if (lookup === undefined) {
      lookup = this.renew(key, credential).finally(() => {
        this.lookups.delete(key);
        this.firstLookups.delete(key);
      });
      this.lookups.set(key, lookup);
    }
    return lookup;
  }

  private async renew(key: string, credential: Credential): Promise<User | undefined> {
    const askedAtUs = this.clock.monotonicUs();
    const user = await this.resolve(credential).catch((cause: unknown) => {
      throw cause instanceof SynodError ? unchecked(cause) : cause;
    });
    this.entries.delete(key);
    if (user === undefined) return undefined;
    const nowUs = this.clock.monotonicUs();
    if (nowUs - askedAtUs > RIGHTS_AGE_US_MAX) throw unchecked();
    const idleAtUs = nowUs + Math.max(RENEW_US, UNUSED_LOOKUPS * (nowUs - askedAtUs));
    this.entries.set(key, { user, askedAtUs, renewAtUs: askedAtUs + RENEW_US, idleAtUs });
    const [oldest = key] = this.entries.keys();
    if (this.entries.size > ENTRIES_MAX) this.entries.delete(oldest);
    return user;
  }
}

export function keyOf(credential: Credential): string {
  return 'token' in credential
    ? `token ${credential.token}`
    : `user ${credential.certifiedAtMs} ${credential.certifiedUser}`;
}

/** Returns the error for a failed user lookup. The message hides the cause, because the caller is not authenticated yet. */
export function unchecked(cause?: SynodError): SynodError {
  const message = 'the credentials cannot be checked, because the coordination service does not answer; try again';
  return new SynodError('unavailable', message, { cause });
}
