import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import { type CallContext, formatAddress, GrpcChannels, GrpcServer } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import type { FetchedPiece } from '@synod/engine';
import { grpcShuffle } from './executor/grpc-shuffle';
import { MapOutputs } from './map-outputs';
import { shuffleService } from './shuffle-service';

let folder: string;
let file: string;
let address: string;
const outputs = new MapOutputs();
const channels = new GrpcChannels();
const server = new GrpcServer({ log: silentLog, fault: () => undefined });
let served = 0;

beforeAll(async () => {
  server.addService(
    'synod.mapreduce.v1.Shuffle',
    shuffleService(outputs, (bytes) => (served += bytes)),
  );
  address = formatAddress(await server.listen('127.0.0.1:0'));
});
afterAll(async () => {
  channels.close();
  await server.stop({ drainMs: 0 });
});

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-shuffle-'));
  file = path.join(folder, 'run');
  // Partition 0 has 600,000 bytes of 'a', partition 1 is empty, partition 2 is "end".
  writeFileSync(file, Buffer.concat([Buffer.alloc(600_000, 'a'), Buffer.from('end')]));
  outputs.add('j-m00000.1', { path: file, offsets: [0, 600_000, 600_000, 600_003] });
  served = 0;
});
afterEach(() => rmSync(folder, { recursive: true }));

async function fetch(partition: number, ...sources: { attempt: string; offset: number }[]): Promise<FetchedPiece[]> {
  const pieces: FetchedPiece[] = [];
  const { signal } = new AbortController();
  const request = { partitions: { start: partition, end: partition + 1 }, sources, acceptsFiles: false };
  for await (const piece of grpcShuffle(channels).fetch(address, request, signal)) pieces.push(piece);
  return pieces;
}

describe('the shuffle', () => {
  it('serves a partition in messages of at most 256 KiB, the last one marked', async () => {
    const pieces = await fetch(0, { attempt: 'j-m00000.1', offset: 0 });
    expect(pieces.map(({ data, last }) => [data.length, last])).toEqual([
      [262_144, false],
      [262_144, false],
      [75_712, true],
    ]);
    expect(served).toBe(600_000);
  });

  it('tells a reducer on the same machine where a range of partitions is', async () => {
    const request = {
      partitions: { start: 0, end: 3 },
      sources: [{ attempt: 'j-m00000.1', offset: 7 }],
      acceptsFiles: true,
    };
    const pieces = [];
    for await (const piece of grpcShuffle(channels).fetch(address, request, new AbortController().signal))
      pieces.push(piece);
    expect(pieces).toMatchObject([{ file: { path: file, start: 7, end: 600_003 }, last: true }]);
    expect(served).toBe(0);
  });

  it('does not take a blocked reducer for a silent worker', async () => {
    const pieces = fetch(2, { attempt: 'j-m00000.1', offset: 0 });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_100);
    expect(await pieces).toHaveLength(1);
  });

  it('serves inline outputs in batches of bounded size, and in order with other sources', async () => {
    outputs.add('small', { path: 'none', inline: Buffer.from('--abc'), offsets: [0, 2, 2, 5] });
    outputs.add('wide', { path: 'none', inline: Buffer.alloc(100_000), offsets: [0, 0, 0, 100_000] });
    const attempts = ['small', 'small', 'j-m00000.1', 'small', 'wide', 'wide', 'wide'];
    const pieces = await fetch(2, ...attempts.map((attempt) => ({ attempt, offset: 1 })));
    expect(pieces).toMatchObject(attempts.map((_, index) => ({ index, last: true })));
    expect(pieces.slice(0, 4).map(({ data }) => String(data))).toEqual(['bc', 'bc', 'nd', 'bc']);
    const { Fetch } = serviceDefinition('synod.mapreduce.v1.Shuffle');
    const request = { partition: 2, sources: attempts.map((attempt) => ({ attempt })) };
    const batches = [];
    for await (const { batch } of channels.callServerStream(address, Fetch, request, {})) batches.push(batch.length);
    expect(batches).toEqual([2, 0, 3, 1]);
  });

  it('continues at an offset', async () => {
    const [piece] = await fetch(2, { attempt: 'j-m00000.1', offset: 1 });
    expect(Buffer.from(piece?.data ?? []).toString()).toBe('nd');
  });

  it('answers for each source in turn, empty and missing ones too', async () => {
    const pieces = await fetch(1, { attempt: 'gone', offset: 0 }, { attempt: 'j-m00000.1', offset: 0 });
    expect(pieces.map(({ index, missing, last }) => [index, missing, last])).toEqual([
      [0, true, true],
      [1, false, true],
    ]);
  });

  it.each([
    ['was cut', () => truncateSync(file, 600_001)],
    ['was deleted', () => rmSync(file)],
    ['was dropped', () => outputs.drop('j-m00000.1')],
  ])('takes an output that %s as missing', async (_, harm) => {
    harm();
    const pieces = await fetch(2, { attempt: 'j-m00000.1', offset: 0 });
    expect(pieces.map(({ missing, last }) => [missing, last])).toEqual([[true, true]]);
  });

  it('that nobody serves is unavailable, not silence', async () => {
    const { signal } = new AbortController();
    const nobody = grpcShuffle(channels).fetch(
      '127.0.0.1:1',
      { partitions: { start: 0, end: 1 }, sources: [], acceptsFiles: false },
      signal,
    );
    await expect(nobody[Symbol.asyncIterator]().next()).rejects.toMatchObject({ kind: 'unavailable' });
  });
});

describe('the shuffle of a secure cluster', () => {
  async function fetchWith(token: string | undefined, attempt: string): Promise<unknown[]> {
    outputs.add('held', { path: file, offsets: [600_000, 600_003], token: 'job:right' });
    const { Fetch } = shuffleService(outputs, () => undefined, { note: () => undefined });
    const request = { partition: 0, partitionCount: 1, hostName: '', sources: [{ attempt, offset: '0' }] };
    const pieces = [];
    for await (const piece of Fetch?.(request, { token } as CallContext) ?? []) pieces.push(piece);
    return pieces;
  }

  it('serves an output to its own job', async () => {
    expect(await fetchWith('job:right', 'held')).toMatchObject([{ data: Buffer.from('end') }]);
  });

  it('answers another job as if the output did not exist', async () => {
    expect(await fetchWith('job:other', 'held')).toEqual(await fetchWith('job:other', 'absent'));
  });

  it.each([undefined, '', 'login.7'])('refuses the token %p', async (token) => {
    await expect(fetchWith(token, 'held')).rejects.toMatchObject({ kind: 'unauthenticated' });
  });
});
