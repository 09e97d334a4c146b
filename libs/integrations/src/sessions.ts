import type { CallOptions, Synod } from 'synod';
import { invalid } from './arguments';
import { TTL_MS_MAX } from './keys';

/** Session of express-session. After a read, the time in its cookie is a text. */
export interface Session {
  cookie?: { expires?: Date | string | null | undefined };
}

/** Sessions as keys of `kv`. A key expires with the session's cookie. */
export class Sessions {
  constructor(
    private readonly connection: Promise<Synod>,
    private readonly prefix: string,
    /** Lifetime of a session whose cookie has no end. */
    private readonly ttlMs: number,
    private readonly call: CallOptions,
  ) {}

  async get(id: string): Promise<Session | undefined> {
    const { kv } = await this.connection;
    const entry = await kv.getEntry(this.keyOf(id), this.call);
    return entry && sessionOf(entry);
  }

  async put(id: string, session: Session): Promise<void> {
    const [value, expiry] = [JSON.stringify(session), this.expiryOf(session)];
    const { kv } = await this.connection;
    await kv.put(this.keyOf(id), value, { ...this.call, ...expiry });
  }

  /** Stores a session only if it still exists, so that a slow request does not undo a sign-out. */
  async replace(id: string, session: Session): Promise<void> {
    const key = this.keyOf(id);
    const write = { put: key, value: JSON.stringify(session), ...this.expiryOf(session) };
    const synod = await this.connection;
    // oxlint-disable-next-line no-thenable
    await synod.execute({ conditions: [{ key, exists: true }], then: [write] }, this.call);
  }

  /** Changes only the deadline, because another request may have changed the data. */
  async touch(id: string, session: Session): Promise<void> {
    const expiry = this.expiryOf(session);
    const { kv } = await this.connection;
    await kv.renew(this.keyOf(id), 'ttlMs' in expiry ? expiry.ttlMs : expiry, this.call);
  }

  async delete(id: string): Promise<void> {
    const { kv } = await this.connection;
    await kv.delete(this.keyOf(id), this.call);
  }

  async all(): Promise<(Session & { id: string })[]> {
    const { prefix } = this;
    const { kv } = await this.connection;
    const entries = await kv.entries({ prefix }, { ...this.call, metadata: true }).toArray();
    return entries.map((entry) => ({ ...sessionOf(entry), id: entry.key.slice(prefix.length) }));
  }

  async count(): Promise<number> {
    const { kv } = await this.connection;
    const keys = kv.entries({ prefix: this.prefix }, { ...this.call, keysOnly: true })[Symbol.asyncIterator]();
    let count = 0;
    while (!(await keys.next()).done) count++;
    return count;
  }

  async clear(): Promise<void> {
    const { kv } = await this.connection;
    await kv.deleteRange({ prefix: this.prefix }, this.call);
  }

  private keyOf(id: string): string {
    if (typeof id !== 'string') throw invalid(`the id of a session must be a text, and is of type ${typeof id}`);
    return this.prefix + id;
  }

  private expiryOf({ cookie }: Session): { readonly ttlMs: number } | { readonly expiresAt: Date } {
    if (!cookie?.expires) return { ttlMs: Math.min(Math.ceil(this.ttlMs), TTL_MS_MAX) };
    // Applications end a cookie with the year 1970, and keep it with the year 9999. The store accepts neither.
    const end = new Date(cookie.expires);
    const endMs = end.getUTCFullYear() <= 1970 ? 1 : Math.min(end.getTime(), Date.now() + TTL_MS_MAX);
    return { expiresAt: new Date(endMs) };
  }
}

/** After a touch, the stored cookie has an earlier end than its key. A save with that end would expire the session. */
function sessionOf({ value, expiresAt }: { readonly value: string; readonly expiresAt: Date | undefined }): Session {
  const session = JSON.parse(value) as Session;
  if (session.cookie?.expires && expiresAt) session.cookie.expires = expiresAt.toISOString();
  return session;
}
