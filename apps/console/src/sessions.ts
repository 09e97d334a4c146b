import { randomBytes } from 'node:crypto';
import type { PasswordCredentials } from '@synod/metadata';
import { type Clock, SynodError } from '@synod/runtime';

/** Idle time after which a session closes its connections. The next request reopens them. */
const REST_US = 60_000_000;
/** Idle time after which a user must sign in again. */
const IDLE_US = 30 * 60_000_000;
/** Maximum lifetime of a session. After this time, even an active user must sign in again. */
const LIFETIME_US = 12 * 3_600_000_000;
const SESSIONS_MAX = 64;
/** Maximum number of sessions per user, so that one user cannot fill the session table. A further login ends the user's oldest session. */
const USER_SESSIONS_MAX = 8;
/** Maximum number of concurrent login attempts per client host. With a single global limit, one attacker could block all logins. */
const HOST_LOGINS_MAX = 4;

/** State that the console keeps for a visitor. */
export interface Visit {
  /** Connects to the cluster. Rejects if the cluster does not accept the visitor. */
  check(): Promise<unknown>;
  /** Closes the connections. A later call opens them again. */
  rest(): void;
}

interface Session<V> {
  readonly visit: V;
  readonly user: string | undefined;
  readonly startedUs: number;
  usedUs: number;
}

/**
 * Login sessions of the web console, keyed by token. Each session has its own connection and its own cached cluster state, so one user's
 * data never reaches another user (invariant `sessions-share-nothing`). Anonymous visitors share one session, under the console's own
 * token.
 */
export class Sessions<V extends Visit> {
  readonly ownToken = newToken();
  private readonly sessions = new Map<string, Session<V>>();
  /** Logins in progress, each with the visitor's host. */
  private readonly logins = new Map<V, string>();
  private closed = false;

  /** @param createVisit receives no credentials for the visitors who have not signed in */
  constructor(
    private readonly clock: Clock,
    private readonly createVisit: (credentials?: PasswordCredentials) => V,
  ) {}

  knows(token: string): boolean {
    return token === this.ownToken || this.sessions.has(token);
  }

  /** @throws {SynodError} `unauthenticated` if the token is unknown */
  use(token: string): V {
    if (token === this.ownToken && !this.sessions.has(token)) this.add(token, this.createVisit(), undefined);
    const session = this.sessions.get(token);
    if (session === undefined) throw new SynodError('unauthenticated', 'the session has ended');
    session.usedUs = this.clock.monotonicUs();
    return session.visit;
  }

  /**
   * Checks a password with the cluster, and returns the token of the new session.
   * @throws {SynodError} `unauthenticated` for a wrong user or password; `unavailable`; `overloaded`
   */
  async signIn(credentials: PasswordCredentials, host: string): Promise<string> {
    if ([...this.logins.values()].filter((each) => each === host).length >= HOST_LOGINS_MAX)
      throw new SynodError('overloaded', 'too many logins at once; try again');
    const visit = this.createVisit(credentials);
    this.logins.set(visit, host);
    try {
      await visit.check();
      if (this.closed) throw new SynodError('unavailable', 'the console is stopping');
      const own = [...this.sessions].filter(([, { user }]) => user === credentials.user);
      for (const [oldest] of own.slice(0, 1 - USER_SESSIONS_MAX)) this.end(oldest);
      if (this.sessions.size >= SESSIONS_MAX)
        throw new SynodError('overloaded', `${SESSIONS_MAX} sessions are open; try again later`);
    } catch (error) {
      visit.rest();
      throw error;
    } finally {
      this.logins.delete(visit);
    }
    const token = newToken();
    this.add(token, visit, credentials.user);
    return token;
  }

  end(token: string): void {
    this.sessions.get(token)?.visit.rest();
    this.sessions.delete(token);
  }

  /** Closes the connections of unused sessions, and ends old sessions. */
  sweep(): void {
    const nowUs = this.clock.monotonicUs();
    for (const [token, { visit, user, startedUs, usedUs }] of this.sessions) {
      const isOver = user !== undefined && (nowUs - usedUs > IDLE_US || nowUs - startedUs > LIFETIME_US);
      if (isOver) this.end(token);
      else if (nowUs - usedUs > REST_US) visit.rest();
    }
  }

  close(): void {
    this.closed = true;
    for (const token of this.sessions.keys()) this.end(token);
  }

  private add(token: string, visit: V, user: string | undefined): void {
    const nowUs = this.clock.monotonicUs();
    this.sessions.set(token, { visit, user, startedUs: nowUs, usedUs: nowUs });
  }
}

function newToken(): string {
  return randomBytes(32).toString('base64url');
}
