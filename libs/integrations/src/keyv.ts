// The module `synod/keyv` of the package.
import { EventEmitter } from 'node:events';
import { type CallOptions, type Synod, timeOf } from 'synod';
import { callOptionsOf, connectionOf, invalid } from './arguments';
import { isHashed, keyOf, TTL_MS_MAX } from './keys';
import { usePrefix } from './prefixes';

/** Options of {@link SynodKeyvStore}. */
export interface KeyvStoreOptions {
  /** Beginning of all keys; `keyv/` by default. */
  readonly prefix?: string | undefined;
  /** Time limit of each call to the cluster; by default that of the SDK. */
  readonly timeoutMs?: number | undefined;
}

/** Longest namespace of Keyv, as it stands in a key. */
const NAMESPACE_LENGTH_MAX = 150;

/**
 * Storage adapter for Keyv 5 and 6. Each `Keyv` needs an instance of its own, because it writes its namespace into the store. Under Keyv 6,
 * a store refuses a second namespace. Under Keyv 5, a store that has served two namespaces refuses `clear()`.
 *
 * A value is stored under `keyv/NAMESPACE/KEY` by default, and has at most 1 MiB. A key may have any length; one of over 500 bytes is stored
 * under its hash.
 * @example
 * ```ts no-run
 * import Keyv from 'keyv';
 * import { connectLazily } from 'synod';
 * import { SynodKeyvStore } from 'synod/keyv';
 *
 * export const prices = new Keyv<number>({ store: new SynodKeyvStore(connectLazily()), namespace: 'prices' });
 * prices.on('error', console.error);
 * ```
 */
export class SynodKeyvStore extends EventEmitter {
  /** Settings that Keyv reads. It offers `iterator()` only for the dialects on its own list. */
  readonly opts: Record<string, unknown> = { dialect: 'etcd', url: '' };
  private readonly connection: Promise<Synod>;
  private readonly prefix: string;
  private readonly call: CallOptions;
  private ownNamespace: string | undefined;
  private servesKeyv6 = false;
  /** Whether the namespace has changed, as when a second `Keyv` of version 5 takes the store. */
  private isShared = false;

  constructor(synod: Synod | PromiseLike<Synod>, options: KeyvStoreOptions = {}) {
    super();
    this.connection = connectionOf('SynodKeyvStore', synod, options, ['prefix', 'timeoutMs']);
    this.prefix = options.prefix ?? 'keyv/';
    this.call = callOptionsOf(options);
    usePrefix(synod, 'SynodKeyvStore', this.prefix);
  }

  /** Namespace of the `Keyv` that uses this store. It has nothing to do with the namespace of the connection. */
  get namespace(): string | undefined {
    return this.ownNamespace;
  }

  /** Takes the namespace from `Keyv`. Under Keyv 6, refuses a second one. */
  set namespace(name: string | undefined) {
    // The keys of Keyv 6 do not contain their namespace, so the first `Keyv` would read the values of the second.
    const changes = (this.ownNamespace ?? name) !== name;
    if (this.servesKeyv6 && changes)
      throw invalid(`this store serves the namespace ${JSON.stringify(this.ownNamespace)}; give each Keyv its own`);
    this.isShared ||= changes;
    this.ownNamespace = name;
  }

  /**
   * Field by which Keyv 6 asks a new store for its contract; Keyv 5 never reads it. Keyv 6 tells a store its namespace only if the store has
   * four further calls. The store gains them here, because Keyv 5 would expect other results of them.
   */
  get capabilities(): undefined {
    this.servesKeyv6 = true;
    Object.assign(this, {
      has: (key: string) => this.holds(key),
      hasMany: (keys: string[]) => Promise.all(keys.map((key) => this.holds(key))),
      setMany: (entries: { key: string; value: unknown; ttl?: number }[]) =>
        Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl).then(() => true))),
      deleteMany: (keys: string[]) => Promise.all(keys.map((key) => this.delete(key))),
    });
    return undefined;
  }

  /** Returns the text that Keyv has stored. A failure is also emitted as `error`, because Keyv takes it for a miss. */
  async get<Value>(key: string): Promise<Value | undefined> {
    try {
      return (await this.read(key)) as Value | undefined;
    } catch (error) {
      this.emit('error', error);
      throw error;
    }
  }

  /** Returns the texts of several keys, in their order. */
  getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    return Promise.all(keys.map((key) => this.read(key) as Promise<Value | undefined>));
  }

  /**
   * Stores a text.
   * @param ttl time to live, which is rounded up to whole milliseconds; one of over 100 years never ends
   */
  async set(key: string, value: unknown, ttl?: number): Promise<void> {
    if (typeof value !== 'string') throw invalid("the value is no text; Keyv's option serialize must return one");
    const stored = this.keyOf(key);
    // An iteration cannot compute the name from a hash, so the value begins with it.
    const text = isHashed(String(key)) ? `${JSON.stringify(key)}\n${value}` : value;
    const isPermanent = ttl == null || ttl > TTL_MS_MAX;
    const { kv } = await this.connection;
    await kv.put(stored, text, isPermanent ? this.call : { ...this.call, ttlMs: Math.max(1, Math.ceil(ttl)) });
  }

  /** Deletes a key, and reports whether it existed. */
  async delete(key: string): Promise<boolean> {
    const { kv } = await this.connection;
    return kv.deleteIfExists(this.keyOf(key), this.call);
  }

  /** Deletes the keys of this store's namespace. Without a namespace, deletes only the keys that have none. */
  async clear(): Promise<void> {
    // The store cannot know which `Keyv` calls, and has the keys of all under the last namespace.
    if (this.isShared)
      throw invalid(
        'this store has served several namespaces; give each Keyv its own, and its namespace in the constructor',
      );
    const { kv } = await this.connection;
    await kv.deleteRange({ prefix: this.prefixOf(this.namespace) }, this.call);
  }

  /** Yields the keys of a namespace with their values, from one snapshot. */
  async *iterator<Value>(
    namespace: string | undefined = this.namespace,
  ): AsyncGenerator<[string, Awaited<Value>], void> {
    const prefix = this.prefixOf(namespace);
    const { kv } = await this.connection;
    for await (const { key, value } of kv.entries({ prefix }, this.call)) {
      const name = key.slice(prefix.length);
      yield (isHashed(name) ? split(value) : [name, value]) as [string, Awaited<Value>];
    }
  }

  /** Reports whether a key exists. Compares its deadline, because a read may show a key for a second longer. */
  private async holds(key: string): Promise<boolean> {
    const synod = await this.connection;
    const entry = await synod.kv.getEntry(this.keyOf(key), this.call);
    if (entry === undefined) return false;
    const endMs = entry.expiresAt?.getTime() ?? Infinity;
    // This machine's clock may be ahead, so only the cluster's time can say no.
    return (
      endMs > Date.now() || synod.snapshot(({ timestamp }) => Promise.resolve(endMs > timeOf(timestamp)), this.call)
    );
  }

  private async read(key: string): Promise<string | undefined> {
    const { kv } = await this.connection;
    const text = await kv.get(this.keyOf(key), this.call);
    return text !== undefined && isHashed(String(key)) ? split(text)[1] : text;
  }

  /** Keyv 6 passes a number on as it is. */
  private keyOf(name: string | number): string {
    return keyOf(this.prefixOf(this.namespace), typeof name === 'number' ? String(name) : name);
  }

  /** Escapes the namespace, so that `a` does not contain `a/b`. */
  private prefixOf(namespace: string | undefined): string {
    const escaped = encodeURIComponent(namespace ?? '');
    if (escaped.length > NAMESPACE_LENGTH_MAX)
      throw invalid(
        `Keyv's namespace has ${escaped.length} characters as a part of a URL: at most ${NAMESPACE_LENGTH_MAX}`,
      );
    return `${this.prefix}${escaped}/`;
  }
}

/** Returns the name and the value that are stored under a hash. */
function split(text: string): [name: string, value: string] {
  const end = text.indexOf('\n');
  return [JSON.parse(text.slice(0, end)) as string, text.slice(end + 1)];
}
