import { ChunkStream } from './chunk-stream';
import type { SnapshotChunk, SnapshotResponse } from './snapshot-messages';

/** Starts a stream of 40 chunks, each with its number as its only key. Returns a function that makes a request and lists the new chunks. */
function aStream(): (after: number, window: number) => Promise<number[]> {
  const sent: number[] = [];
  const send = (response: SnapshotResponse): boolean => sent.push((response as SnapshotChunk).entries[0]!.key[0]!) > 0;
  const timers = {
    after: (_: number, run: () => void) => {
      queueMicrotask(run);
      return () => undefined;
    },
  };
  const read = async ({ after }: { after: Buffer }): Promise<SnapshotChunk> => {
    const key = Buffer.of(after[0]! + 1);
    const snapshot = { snapshotId: 's' } as SnapshotChunk['snapshot'];
    return { kind: 'chunk', snapshot, after, entries: [{ key, value: key }], checksum: 0, last: key[0] === 40 };
  };
  const stream = new ChunkStream({ send, close: () => undefined }, timers, read, () => undefined);
  return async (after, window) => {
    stream.receive({ clusterId: 'c', group: 'g', replicaId: 1, snapshotId: 's', after: Buffer.of(after), window });
    await new Promise((resolve) => setImmediate(resolve));
    return sent.splice(0);
  };
}

it('the sender fills the window, repeats no chunk, and keeps at most 16 in flight', async () => {
  const request = aStream();
  expect(await request(0, 4)).toEqual([1, 2, 3, 4]);
  expect(await request(2, 4)).toEqual([5, 6]);
  expect(await request(3, 1)).toEqual([]);
  expect(await request(6, 1_000)).toHaveLength(16);
});

it('a receiver that names no window gets one chunk for each request', async () => {
  const request = aStream();
  expect([await request(0, 0), await request(1, 0)]).toEqual([[1], [2]]);
});

it('a new connection continues after the requested key, and ends with the last chunk', async () => {
  const request = aStream();
  expect([await request(37, 16), await request(38, 16)]).toEqual([[38, 39, 40], []]);
});
