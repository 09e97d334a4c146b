import { type Clock, SynodError } from '@synod/runtime';
import type { User } from './principal';

/** Proof of a user's identity: a token, or the name in a verified certificate. */
export type Credential = { readonly token: string } | { readonly certifiedUser: string };

/** Looks up the user behind a credential, linearizably. Returns undefined if the credential is invalid. */
export type ResolveUser = (credential: Credential) => Promise<User | undefined>;

/** Interval between lookups of a credential that is in use. */
const RENEW_US = 1_000_000;
/** Maximum age of the rights that admit a request. Long enough to outlast an election in the coordination service. */
export const RIGHTS_AGE_US_MAX = 10_000_000;
/** Maximum number of cached credentials. With the guard's limit on tokens, the keys take at most 40 MiB. */
const ENTRIES_MAX = 10_000;
/** Maximum number of concurrent lookups of unknown credentials. */
const FIRST_LOOKUPS_MAX = 256;
/** Share of `FIRST_LOOKUPS_MAX` for one host, so that a host that guesses tokens does not lock out the others. */
const FIRST_LOOKUPS_PER_HOST_MAX = 32;

interface Entry {
  readonly user: User;
  /** Start of the lookup that returned `user`. The answer may have been out of date at any later time. */
  readonly askedAtUs: number;
  renewAtUs: number;
  usedAtUs: number;
}

/**
 * Cache of the users behind credentials. A busy caller never waits, because its entry is renewed in the background. Invalid credentials are
 * not cached, so a stranger cannot evict a user.
 *
 * Invariant `rights-are-recent`: the cache never returns rights that are older than `RIGHTS_AGE_US_MAX`.
 */
export class UserCache {
  /** Entries in the order of their last renewal. */
  private readonly entries = new Map<string, Entry>();
  private readonly lookups = new Map<string, Promise<User | undefined>>();
  /** Calling host of each running lookup of an unknown credential. */
  private readonly firstLookups = new Map<string, string>();

  constructor(
    private readonly clock: Clock,
    private readonly resolve: ResolveUser,
  ) {}

  /** Returns the user if the credential is in steady use. Otherwise the caller must wait for `lookUp`. */
  peek(credential: Credential): User | undefined {
    const entry = this.entries.get(keyOf(credential));
    const nowUs = this.clock.monotonicUs();
    if (entry === undefined || nowUs - entry.usedAtUs > RENEW_US) return undefined;
    if (nowUs - entry.askedAtUs > RIGHTS_AGE_US_MAX) return undefined;
    entry.usedAtUs = nowUs;
    if (nowUs >= entry.renewAtUs) {
      entry.renewAtUs = nowUs + RENEW_US;
      // After a failure the entry keeps ageing. Once the entry is too old, callers receive the error from `lookUp`.
      this.shareLookup(credential).catch(() => undefined);
    }
    return entry.user;
  }

  /**
   * Asks the coordination service. Returns undefined if the credential is invalid.
   * @param peer address of the caller, as `host:port`
   * @throws {SynodError} `unavailable` if no recent answer arrives; `overloaded` if too many unknown credentials are being looked up
   */
  async lookUp(credential: Credential, peer: string): Promise<User | undefined> {
    const key = keyOf(credential);
    if (!this.entries.has(key) && !this.lookups.has(key)) this.reserveFirstLookup(key, peer.replace(/:\d+$/, ''));
    return this.shareLookup(credential);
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
    this.entries.set(key, { user, askedAtUs, renewAtUs: askedAtUs + RENEW_US, usedAtUs: nowUs });
    const [oldest = key] = this.entries.keys();
    if (this.entries.size > ENTRIES_MAX) this.entries.delete(oldest);
    return user;
  }
}

function keyOf(credential: Credential): string {
  return 'token' in credential ? `token ${credential.token}` : `user ${credential.certifiedUser}`;
}

/** Returns the error for a failed lookup. The text omits the cause, because the caller may be a stranger. */
function unchecked(cause?: SynodError): SynodError {
  const message = 'the credentials cannot be checked, because the coordination service does not answer; try again';
  return new SynodError('unavailable', message, { cause });
}
