// @ts-check
import { Etcd3 } from 'etcd3';

/** @import { Release, Synod } from './release.mjs' */

export const TEN_YEARS_MS = 10 * 365 * 86_400_000;

/** @param {string} text */
const bytes = (text) => Buffer.from(text, 'latin1');

/** Keys of one namespace. Remembers each acknowledged write; keys and values are written in Latin-1. */
export class Keys {
  /** @type {Map<string, string>} */
  values = new Map();
  /** @type {Record<string, number>} Deadlines, by the recorder's clock. */
  expiresAtMs = {};

  /**
   * @param {Release} release
   * @param {Synod} synod
   */
  constructor(release, synod) {
    this.release = release;
    this.synod = synod;
  }

  /**
   * @param {string} key
   * @param {string} value
   */
  async put(key, value) {
    await this.synod.kv.put(bytes(key), bytes(value));
    this.values.set(key, value);
  }

  /** @param {string} key */
  async delete(key) {
    await this.synod.kv.delete(bytes(key));
    this.values.delete(key);
  }

  /**
   * Commits a transaction over all shards.
   * @param {string} value
   */
  async setAccounts(value) {
    const keys = Array.from({ length: 10 }, (_, index) => `account/${index}`);
    await this.synod.transaction(async (tx) => keys.forEach((key) => tx.put(key, value)));
    for (const key of keys) this.values.set(key, value);
  }

  async writeFirst() {
    for (let index = 10; index < 30; index++) await this.put(`key/${index}`, `first ${index}`);
    await this.put('key/11', '');
    await this.put('key/12', 'large '.repeat(300));
    await this.delete('key/13');
    await this.put('\xff\0binary', '\0\x80\xff');
    await this.setAccounts('100');
    if (!this.release.isAtLeast('0.2.0')) return;
    await this.synod.kv.put('session', 'open', { ttlMs: TEN_YEARS_MS });
    this.values.set('session', 'open');
    this.expiresAtMs['session'] = Date.now() + TEN_YEARS_MS;
    this.values.set('hits', String(await this.synod.kv.increment('hits', 7)));
  }

  /** Returns the present timestamp and values, for a later read of the past. */
  async past() {
    const timestamp = await this.synod.snapshot(async (snapshot) => snapshot.timestamp);
    return { timestamp: String(timestamp), values: Object.fromEntries(this.values) };
  }

  toJSON() {
    return { values: Object.fromEntries(this.values), expiresAtMs: this.expiresAtMs };
  }
}

/**
 * Writes coordination keys, and returns their values and revisions.
 * @param {Release} release
 * @param {Synod} synod
 */
export async function writeCoordination(release, synod) {
  const etcd = new Etcd3({ hosts: release.addressOf('consensus-1') });
  /** @type {(key: string, value: string) => Promise<unknown>} The SDK of 0.1.0 has no coordination keys. */
  const put = release.isAtLeast('0.2.0')
    ? (key, value) => synod.coordination.put(key, value)
    : async (key, value) => (await etcd.put(key).value(value).exec()).header.revision;
  /** @type {Record<string, { value: string, revision: string }>} */
  const written = {};
  for (const [key, value] of /** @type {const} */ ([
    ['config/colour', 'red'],
    ['config/empty', ''],
    ['config/colour', 'green'],
  ]))
    written[key] = { value, revision: String(await put(key, value)) };
  etcd.close();
  return written;
}
