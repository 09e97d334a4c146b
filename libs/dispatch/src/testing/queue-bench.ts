import type { Offers } from '@synod/messages';
import { encodeRow, encodeSettings, QueueKeys, type Row, type Settings } from '@synod/queues';
import { MemoryCluster } from '@synod/store-client/testing';
import type { Dispatcher } from '../dispatcher';
import { Dispatchers } from '../dispatchers';
import type { Budget } from '../window';

export const KEYS = new QueueKeys('q');
export const LEASE = { lease: { token: 't', ms: 60_000 } };

export function aRow(name: string, fields?: Partial<Row>): string {
  return encodeRow({ id: name, name, enqueuedAtMs: 0, attempts: 0, data: '1', ...fields });
}

export function nameOf({ key }: { readonly key: Buffer | string }): string {
  return key.toString().replace(/.*\//, '');
}

/** Queue in a memory cluster, with the dispatchers of one process. The test plays the workers. */
export class QueueBench {
  readonly cluster = new MemoryCluster(1);
  readonly time = this.cluster.time;
  readonly ports = this.cluster.ports('dispatcher:0');
  readonly store = this.cluster.client();
  readonly dispatchers: Dispatchers;

  constructor(budget?: Budget) {
    this.cluster.oracleHasClock = true;
    this.dispatchers = new Dispatchers(this.store, this.ports, budget);
  }

  get dispatcher(): Dispatcher {
    return this.dispatchers.open(KEYS);
  }

  put(name: string, fields?: Partial<Row>, dueAtMs = 0): Promise<void> {
    return this.time.until(this.store.kv.put(KEYS.dueAt(dueAtMs, name), aRow(name, fields)));
  }

  acknowledge(name: string): Promise<void> {
    return this.time.until(this.store.kv.delete(KEYS.dueAt(0, name)));
  }

  configure(settings: Partial<Settings>): Promise<void> {
    return this.time.until(this.store.kv.put(KEYS.settings, encodeSettings({ paused: false, ...settings })));
  }

  async settingsVersion(): Promise<bigint | undefined> {
    return (await this.time.until(this.store.direct.get(Buffer.from(KEYS.settings)))).version;
  }

  /** Begins a poll. No time passes. */
  take(worker: string, count = 1, holdMs = 60_000): Promise<Offers> {
    return this.dispatcher.take({ worker, count, holdMs }, () => false);
  }

  /** Lets time pass until a poll ends, and returns the names of its messages. */
  async names(poll: Promise<Offers>): Promise<string[]> {
    return (await this.time.until(poll)).offers.map(nameOf);
  }
}
