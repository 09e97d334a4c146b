import { promiseHooks } from 'node:v8';
import type { Codec, Connection, Disk, Timers, Transport } from '@synod/runtime';
import { type MakeHost, type NodeOptions, type SimNode, World } from '@synod/simulation';

/** Work of one process. */
export interface Work {
  /** Events from outside: an arrived batch of messages, a finished sync, a timer. */
  wakeUps: number;
  /** Callbacks that the process has put off to the end of an event-loop turn. */
  turns: number;
  /** Batches sent. Each is one write to a socket. */
  batches: number;
  /** Messages in the sent batches. */
  messages: number;
  syncs: number;
  promises: number;
  /** Buffers allocated, and views of buffers. */
  buffers: number;
}

export function noWork(): Work {
  return { wakeUps: 0, turns: 0, batches: 0, messages: 0, syncs: 0, promises: 0, buffers: 0 };
}

/** Simulation that counts the work of each process. Messages must pass through their codecs. */
export class CountingWorld extends World {
  /** Work since the last `reset`, by node name. */
  readonly work = new Map<string, Work>();

  override addNode<H>(name: string, makeHost: MakeHost<H>, options?: NodeOptions): SimNode<H> {
    const work = noWork();
    this.work.set(name, work);
    const counted: MakeHost<H> = (ports, incarnation) => {
      const timers = countedTimers(ports.timers, work);
      const transport = this.countedTransport(ports.transport, timers);
      return makeHost({ ...ports, timers, transport, disk: countedDisk(ports.disk, work) }, incarnation);
    };
    return super.addNode(name, counted, options);
  }

  reset(): void {
    for (const work of this.work.values()) Object.assign(work, noWork());
  }

  /** Counts promises and buffers from now on. Changes `Buffer` for the whole process. */
  countAllocations(): void {
    const count = this.count.bind(this);
    promiseHooks.onInit(() => count('promises'));
    // `Buffer.concat` calls `Buffer.allocUnsafe`.
    const makers = ['alloc', 'allocUnsafe', 'allocUnsafeSlow', 'from'].map((name) => [Buffer, name] as const);
    for (const [owner, name] of [...makers, [Buffer.prototype as object, 'subarray'] as const]) {
      const make = Reflect.get(owner, name) as (...parameters: unknown[]) => Buffer;
      Reflect.set(owner, name, function (this: unknown, ...parameters: unknown[]) {
        count('buffers');
        return make.apply(this, parameters);
      });
    }
  }

  private count(kind: keyof Work, amount = 1): void {
    const work = this.work.get(this.runningNode);
    if (work !== undefined) work[kind] += amount;
  }

  private countedTransport(transport: Transport, timers: Timers): Transport {
    // Both ends of a simulated connection use the codecs of the node that has dialled.
    const counted = <T>(codec: Codec<T>): Codec<T> => ({
      encode: (batch) => {
        this.count('batches');
        this.count('messages', batch.length);
        return codec.encode(batch);
      },
      decode: (bytes) => {
        this.count('wakeUps');
        return codec.decode(bytes);
      },
    });
    return {
      connect: ({ name, up, down }, ...rest) =>
        batched(transport.connect({ name, up: counted(up), down: counted(down) }, ...rest), timers),
      serve: (protocol, accept, identify) =>
        transport.serve(protocol, (connection) => accept(batched(connection, timers)), identify),
    };
  }
}

function countedTimers(timers: Timers, work: Work): Timers {
  return {
    after: (delayUs, run) =>
      timers.after(delayUs, () => {
        work[delayUs > 0 ? 'wakeUps' : 'turns']++;
        run();
      }),
  };
}

/** Sends the messages of a turn together at its end, as the real transport does. */
function batched<T>(connection: Connection<T>, timers: Timers): Connection<T> {
  const outbox: T[] = [];
  const flush = (): void => outbox.splice(0).forEach((message) => connection.send(message));
  return {
    caller: connection.caller,
    send: (message) => {
      if (outbox.push(message) === 1) timers.after(0, flush);
      return true;
    },
    close: () => {
      flush();
      connection.close();
    },
  };
}

function countedDisk(disk: Disk, work: Work): Disk {
  const synced = (): void => {
    work.syncs++;
    work.wakeUps++;
  };
  return {
    open: async (name, options) => {
      const file = await disk.open(name, options);
      const [write, sync] = [file.write.bind(file), file.sync.bind(file)];
      if (options?.durable === true)
        file.write = (offset, bytes) => {
          synced();
          return write(offset, bytes);
        };
      else
        file.sync = () => {
          synced();
          return sync();
        };
      return file;
    },
    list: (folder) => disk.list(folder),
    makeFolder: (folder) => disk.makeFolder(folder),
    remove: (name) => disk.remove(name),
    rename: (from, to) => disk.rename(from, to),
    syncDirectory: (folder) => {
      synced();
      return disk.syncDirectory(folder);
    },
  };
}
