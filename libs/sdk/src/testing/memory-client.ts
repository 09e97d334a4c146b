import { AsyncLocalStorage } from 'node:async_hooks';
import type { StorageRequest } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { ORACLE_NODES, STORAGE_NODES, storageAddress } from '@synod/routing/testing';
import type { Cancel, Channels, Numbered, Timers } from '@synod/runtime';
import { MemoryCluster, serveMemoryCoordinator } from '@synod/store-client/testing';
import { type Client, createClient } from '../client';

/** Public client of a `MemoryCluster`, with a record of its requests and timers. */
export class MemoryClient {
  readonly cluster = new MemoryCluster(2);
  readonly time = this.cluster.time;
  readonly synod: Client;
  /** Requests that have reached a storage node or a coordinator. */
  readonly requests: StorageRequest[] = [];
  readonly warnings: string[] = [];
  readonly unhandled: Error[] = [];
  /** Whether the answers of storage nodes and coordinators get lost. */
  losesAnswers = false;
  private readonly timers = new Set<object>();

  constructor(private readonly pageRows = 1_000) {
    const { cluster } = this;
    serveMemoryCoordinator(cluster, 'coordinator-1', 'coordinator-1:2600');
    cluster.network.fate = ({ direction, server, message }) => {
      if (server.startsWith('consensus')) return 'delivered';
      if (direction === 'up') this.requests.push((message as Numbered<StorageRequest>).body);
      return direction === 'down' && this.losesAnswers ? 'lost' : 'delivered';
    };
    this.synod = this.connect();
  }

  /** Returns a further client of the cluster. */
  connect(namespace?: string): Client {
    const { cluster, pageRows } = this;
    const ports = {
      ...cluster.ports(`client${namespace ?? ''}:0`),
      timers: this.countedTimers(),
      // Only the check of a link makes a unary call, and it passes.
      channels: { callUnary: () => Promise.resolve({}) } as unknown as Channels,
    };
    const etcd = Object.assign(cluster.coordination, { close: () => undefined }) as unknown as EtcdCoordination;
    return createClient(
      { ...ports, callContext: new AsyncLocalStorage() },
      {
        endpoints: ORACLE_NODES,
        etcd,
        pageRows,
        namespace,
        warn: (_name, text) => void this.warnings.push(text),
        unhandled: (error) => void this.unhandled.push(error),
      },
    );
  }

  /** Number of the client's timers that are set. */
  get timerCount(): number {
    return this.timers.size;
  }

  /** Takes the leaders from all shards, so that every request is refused. Returns a function that ends the outage. */
  beginOutage(): () => void {
    const { leaders } = this.cluster;
    const before = new Map(leaders);
    leaders.clear();
    return () => before.forEach((leader, shard) => leaders.set(shard, leader));
  }

  /** Stops all storage nodes, so that they refuse connections. Returns a function that starts them again. */
  killStorage(): () => void {
    const addresses = STORAGE_NODES.map(storageAddress);
    for (const address of addresses) this.cluster.network.kill(address);
    return () => addresses.forEach((address) => this.cluster.network.revive(address));
  }

  /** Waits for the end of a call. Returns its error, or `done`, and the simulated time that has passed. */
  async endOf(call: Promise<unknown>): Promise<{ readonly end: unknown; readonly ms: number }> {
    const startUs = this.time.monotonicUs();
    const end = await this.time.until(
      call.then(
        () => 'done',
        (error: unknown) => error,
      ),
      600_000_000,
    );
    return { end, ms: (this.time.monotonicUs() - startUs) / 1_000 };
  }

  private countedTimers(): Timers {
    return {
      after: (delayUs, run): Cancel => {
        const cancel = this.time.after(delayUs, () => this.timers.delete(cancel) && run());
        this.timers.add(cancel);
        return () => this.timers.delete(cancel) && cancel();
      },
    };
  }
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
