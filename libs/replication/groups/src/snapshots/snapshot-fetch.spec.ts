import {
  type ConnectionHandler,
  type Entry,
  noProbes,
  type Store,
  type StoreTransaction,
  type Transport,
} from '@synod/runtime';
import { chunkChecksum } from './snapshot-chunk';
import { SnapshotFetch } from './snapshot-fetch';
import type { SnapshotChunk, SnapshotDescriptor, SnapshotRequest, SnapshotResponse } from './snapshot-messages';

const SNAPSHOT: SnapshotDescriptor = {
  snapshotId: 's1',
  appliedThrough: 9,
  term: { round: 2, replica: 1 },
  configuration: { version: 0, members: [], highestId: 0 },
};
const silent = { debug: () => undefined, info: () => undefined, warn: () => undefined, error: () => undefined };

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function chunk(after: string, keys: readonly string[], last = false, valueBytes = 1): SnapshotChunk {
  const entries: Entry[] = keys.map((key) => ({ key: Buffer.from(key), value: Buffer.alloc(valueBytes) }));
  const checksum = chunkChecksum(Buffer.from(after), entries);
  return { kind: 'chunk', snapshot: SNAPSHOT, after: Buffer.from(after), entries, checksum, last };
}

/** Test setup for a `SnapshotFetch`. The test controls the sender, the store and the time. */
class Bench {
  readonly asked: string[] = [];
  readonly written: string[] = [];
  readonly ends: string[] = [];
  readonly fetch: SnapshotFetch;
  connections = 0;
  appliedHere = 5;
  private handler!: ConnectionHandler<SnapshotResponse>;
  private timer: (() => void) | undefined;
  private readonly nextTurn: (() => void)[] = [];
  private flushed: () => void = () => undefined;

  constructor() {
    const transport = {
      connect: (_protocol: unknown, _address: string, handler: ConnectionHandler<SnapshotResponse>) => {
        this.connections++;
        this.handler = handler;
        const send = ({ snapshotId, after }: SnapshotRequest): boolean => {
          this.asked.push(`${snapshotId}>${after.toString()}`);
          return true;
        };
        return { send, close: () => undefined };
      },
    } as unknown as Transport;
    const store = {
      transaction: (work: (transaction: StoreTransaction) => void) =>
        work({
          put: (key: Uint8Array) => void this.written.push(Buffer.from(key).toString()),
        } as unknown as StoreTransaction),
      flush: () => new Promise<void>((resolve) => (this.flushed = resolve)),
    } as unknown as Store;
    const after = (us: number, run: () => void): (() => void) => {
      if (us === 0) {
        this.nextTurn.push(run);
        return () => undefined;
      }
      this.timer = run;
      return () => (this.timer = undefined);
    };
    this.fetch = new SnapshotFetch({
      ports: { transport, timers: { after }, log: silent, probes: noProbes },
      store,
      address: 'n1:1',
      request: { clusterId: 'c', group: 'g', replicaId: 3 },
      prefix: Buffer.from('/'),
      isUseful: ({ appliedThrough }) => appliedThrough > this.appliedHere,
      complete: ({ appliedThrough }) => this.ends.push(`complete ${appliedThrough}`),
      failed: (reason) => this.ends.push(reason),
      storeFailed: () => this.ends.push('fault'),
    });
  }

  /** Begins a turn of the event loop, in which these responses arrive. */
  receive(...responses: SnapshotResponse[]): void {
    for (const run of this.nextTurn.splice(0)) run();
    for (const response of responses) this.handler.receive(response);
  }

  breakOff(): void {
    this.handler.closed('broken');
  }

  time(): void {
    this.timer?.();
  }

  async flush(): Promise<void> {
    this.flushed();
    await turn();
  }
}

describe('SnapshotFetch', () => {
  it('the receiver acknowledges each chunk, and continues after the last key over a new connection', async () => {
    const bench = new Bench();
    bench.receive(chunk('', ['a', 'b']));
    await turn();
    bench.breakOff();
    bench.time();
    bench.receive(chunk('b', ['c'], true));
    expect(bench.asked).toEqual(['>', 's1>b', 's1>b']);
    expect([bench.connections, bench.written, bench.ends]).toEqual([2, ['/a', '/b', '/c'], ['complete 9']]);
  });

  it('chunks that arrive together are written in one turn each, until their connection breaks', () => {
    const bench = new Bench();
    bench.receive(chunk('', ['a']), chunk('a', ['b']), chunk('b', ['c']));
    expect(bench.written).toEqual(['/a']);
    bench.receive();
    bench.breakOff();
    bench.receive();
    bench.time();
    expect(bench.written).toEqual(['/a', '/b']);
    expect(bench.asked).toEqual(['>', 's1>b']);
  });

  it('a chunk with a wrong checksum is requested again', () => {
    const bench = new Bench();
    const corrupted = chunk('', ['a']);
    corrupted.entries[0]?.value.writeUInt8(1, 0);
    bench.receive(corrupted);
    bench.time();
    expect([bench.written, bench.asked]).toEqual([[], ['>', '>']]);
  });

  it('repeated chunks and chunks of other snapshots are not written', () => {
    const bench = new Bench();
    bench.receive(chunk('', ['a']));
    bench.receive(chunk('', ['a']));
    expect(bench.written).toEqual(['/a']);
    bench.receive({ ...chunk('a', ['b']), snapshot: { ...SNAPSHOT, snapshotId: 's2' } });
    expect([bench.written, bench.ends]).toEqual([['/a'], ['the sender switched to another snapshot']]);
  });

  it('a fetch ends when the state is newer already, when it is rejected, or when no answer comes', () => {
    const overtaken = new Bench();
    overtaken.appliedHere = 9;
    overtaken.receive(chunk('', ['a']));
    const refused = new Bench();
    refused.receive({ kind: 'refused', reason: 'too many snapshots are being fetched' });
    const silentSender = new Bench();
    for (let turn = 0; turn < 40; turn++) silentSender.time();
    expect([overtaken, refused, silentSender].map(({ ends }) => ends)).toEqual([
      ['the snapshot is older than the state of this replica'],
      ['too many snapshots are being fetched'],
      ['no chunk came in time'],
    ]);
  });

  it('a stalled fetch yields to another member, but gives up its chunks only if that is urgent', () => {
    const [empty, begun] = [new Bench(), new Bench()];
    begun.receive(chunk('', ['a']));
    const endsAfter = (address: string, isUrgent: boolean): number[] =>
      [empty, begun].map(({ fetch, ends }) => {
        fetch.yieldTo(address, isUrgent);
        return ends.length;
      });
    expect(endsAfter('n2:1', true)).toEqual([0, 0]);
    for (const bench of [empty, begun]) bench.breakOff();
    expect([endsAfter('n1:1', true), endsAfter('n2:1', false), endsAfter('n2:1', true)]).toEqual([
      [0, 0],
      [1, 0],
      [1, 1],
    ]);
  });

  it('the receiver waits for the store to flush before it requests more', async () => {
    const bench = new Bench();
    bench.receive(chunk('', ['a'], false, 5 << 20));
    bench.receive(chunk('a', ['b']));
    await turn();
    expect(bench.asked).toEqual(['>']);
    await bench.flush();
    expect(bench.asked).toEqual(['>', 's1>a', 's1>b']);
  });
});
