// The module `synod/express-session` of the package.
import session from 'express-session';
import type { Synod } from 'synod';
import { callOptionsOf, connectionOf } from './arguments';
import { usePrefix } from './prefixes';
import { Sessions } from './sessions';

/** Options of {@link SynodSessionStore}. */
export interface SessionStoreOptions {
  /** Beginning of all keys; `sessions/` by default. */
  readonly prefix?: string | undefined;
  /** Lifetime of a session whose cookie has no `maxAge`, from its last request; one day by default. */
  readonly ttlMs?: number | undefined;
  /** Time limit of each call to the cluster; by default that of the SDK. */
  readonly timeoutMs?: number | undefined;
}

/** Receiver of the error or the result of a call. */
export type Callback<T = void> = (error: unknown, result?: T) => void;

const DAY_MS = 86_400_000;

/**
 * Store for express-session. Each session is a key, `sessions/ID` by default, which expires with its cookie. If a call without a callback
 * fails, the store emits `error`.
 * @example
 * ```ts no-run
 * import session from 'express-session';
 * import { connectLazily } from 'synod';
 * import { SynodSessionStore } from 'synod/express-session';
 *
 * const store = new SynodSessionStore(connectLazily());
 * export const sessions = session({ store, secret: process.env['SESSION_SECRET'] ?? [], resave: false, saveUninitialized: false });
 * ```
 */
export class SynodSessionStore extends session.Store {
  private readonly sessions: Sessions;
  /** Id of each session that a request has read from the store. */
  private readonly loaded = new WeakMap<object, unknown>();

  constructor(synod: Synod | PromiseLike<Synod>, options: SessionStoreOptions = {}) {
    super();
    const connection = connectionOf('SynodSessionStore', synod, options, ['prefix', 'ttlMs', 'timeoutMs']);
    const { prefix = 'sessions/', ttlMs = DAY_MS } = options;
    usePrefix(synod, 'SynodSessionStore', prefix);
    this.sessions = new Sessions(connection, prefix, ttlMs, callOptionsOf(options));
  }

  /** Builds a request's session from stored data, and notes that it came from the store. */
  override createSession(
    ...parts: Parameters<session.Store['createSession']>
  ): ReturnType<session.Store['createSession']> {
    const created = super.createSession(...parts);
    this.loaded.set(created, (created as { readonly id?: string }).id);
    return created;
  }

  /** Reads a session; null if there is none. */
  override get(id: string, callback: Callback<session.SessionData | null>): void {
    this.answer(
      this.sessions.get(id).then((found) => (found as session.SessionData | undefined) ?? null),
      callback,
    );
  }

  /** Stores a session. If it was read from the store, and has been destroyed or has expired since, stores nothing. */
  override set(id: string, data: session.SessionData, callback?: Callback): void {
    this.answer(this.loaded.get(data) === id ? this.sessions.replace(id, data) : this.sessions.put(id, data), callback);
  }

  /** Renews the expiry of a session that a request has not changed. */
  override touch(id: string, data: session.SessionData, callback?: Callback): void {
    this.answer(this.sessions.touch(id, data), callback);
  }

  /** Deletes a session. */
  override destroy(id: string, callback?: Callback): void {
    this.answer(this.sessions.delete(id), callback);
  }

  /** Reads all sessions into memory, each with its `id`. */
  override all(callback: Callback<(session.SessionData & { id: string })[]>): void {
    this.answer(this.sessions.all() as Promise<(session.SessionData & { id: string })[]>, callback);
  }

  /** Counts the sessions. */
  override length(callback: Callback<number>): void {
    this.answer(this.sessions.count(), callback);
  }

  /** Deletes every key with the prefix. */
  override clear(callback?: Callback): void {
    this.answer(this.sessions.clear(), callback);
  }

  /** Without a callback, a failure is an `error` event of the store. A failed sign-out must not pass for a successful one. */
  private answer<T>(call: Promise<T>, callback: Callback<T> | undefined): void {
    void call.then(
      (result) => callback?.(null, result),
      (error: Error) => (callback ? callback(error) : void this.emit('error', error)),
    );
  }
}
