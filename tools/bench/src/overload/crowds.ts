import { ShardRouter } from '@synod/routing';
import { GrpcChannels, grpcTransport } from '@synod/rpc';
import { silentLog, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { openClient } from '@synod/sdk';
import { anyOf, CONNECTIONS, times } from './load';

export const WATCHES = 1_000;
export const PUTS = 4_000;
export const WAITING_CLIENTS = 5_000;
const VALUE = Buffer.alloc(100, 'v');

/** Opens many watches or connections. Returns a function that starts the work, and resolves when every one of them has its answers. */
type Crowd = (endpoints: readonly string[]) => Promise<() => Promise<unknown>>;

export const CROWDS = {
  storeWatches: async (endpoints) => {
    const clients = await Promise.all(times(CONNECTIONS, () => openClient({ endpoints })));
    const watches = times(WATCHES, () => anyOf(clients).kv.watch('feed/'));
    await Promise.all(watches.map(({ ready }) => ready));
    const reading = watches.map(async (watch) => {
      let count = 0;
      for await (const { changes } of watch) if ((count += changes.length) >= PUTS) return;
    });
    const { kv } = await openClient({ endpoints });
    return () => Promise.all([...reading, ...times(PUTS, (index) => kv.put(`feed/${index}`, VALUE))]);
  },

  etcdWatches: async (endpoints) => {
    const clients = await Promise.all(times(CONNECTIONS, () => openClient({ endpoints })));
    // `coordination.watch` needs a call that etcd lacks.
    const feed = { key: Buffer.from('feed/'), rangeEnd: Buffer.from('feed0'), startRevision: 1n };
    const reading: Promise<void>[] = [];
    const watch = (started: () => void): Promise<void> =>
      new Promise((resolve, reject) => {
        let count = 0;
        const events = ({ length }: readonly unknown[]): void => {
          count += length;
          if (count === PUTS) resolve();
        };
        anyOf(clients).etcd.watch(feed, { started, events, compacted: reject, refused: reject });
      });
    await Promise.all(times(WATCHES, () => new Promise<void>((started) => reading.push(watch(started)))));
    const { etcd } = await openClient({ endpoints });
    const writers = 200;
    const write = async (writer: number): Promise<void> => {
      for (let index = writer; index < PUTS; index += writers)
        await etcd.transaction({
          compare: [],
          success: [{ kind: 'put', key: Buffer.from(`feed/${index}`), value: VALUE }],
          failure: [],
        });
    };
    return () => Promise.all([...reading, ...times(writers, write)]);
  },

  /** Each client has its own connection and its own retries. They share the map of the shards. */
  waitingClients: async (endpoints) => {
    const { routing } = (await openClient({ endpoints })).store;
    await routing.ready();
    const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, log: silentLog };
    const fault = (error: unknown): never => {
      throw error;
    };
    const gets = times(WAITING_CLIENTS, (index) => {
      const transport = grpcTransport({ channels: new GrpcChannels(), log: silentLog, fault });
      const router = new ShardRouter({ ...ports, transport }, routing);
      const key = Buffer.from(`key/${index}`);
      const shard = routing.shardOf(key);
      return () => router.send({ kind: 'get', shard, keys: [key], wait: false }, { timeoutUs: 60_000_000 });
    });
    for (let first = 0; first < gets.length; first += 100)
      await Promise.all(gets.slice(first, first + 100).map((get) => get()));
    return () => Promise.all(gets.map((get) => get()));
  },
} satisfies Record<string, Crowd>;
