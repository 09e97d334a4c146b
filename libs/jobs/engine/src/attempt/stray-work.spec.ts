import { readFile } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { defineJob } from '../api/define-job';
import type { Emit, JobDefinition, JobRecord, MapCall } from '../api/job';
import { runLocal } from '../local/run-local';
import { runJob } from '../testing/local-engine';

const HOUR_MS = 3_600_000;
const timers: NodeJS.Timeout[] = [];
const after = (ms: number, work: () => void): void => void timers.push(setTimeout(work, ms));
const slow = (ms: number): Promise<void> => new Promise((resolve) => after(ms, resolve));
const pass = ({ value, emit }: JobRecord): void => emit(value, 1);
/** Emits one pair at once, and leaves the other to work that nobody awaits. */
const leaving = (emit: Emit, work: () => Promise<unknown>): void => {
  emit('k', 1);
  void work().then(() => emit('k', 1));
};
const limits = { recordSeconds: 0.05 };

/** Cancels its timer, and so leaves a promise that can never be settled. */
async function raceWithTimeout(): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([slow(1), new Promise((resolve) => (timer = setTimeout(resolve, HOUR_MS)))]);
  clearTimeout(timer);
}

/** Requests that a client from top-level code has not answered yet. */
const unanswered: (() => void)[] = [];
const ask = (): Promise<void> => new Promise((resolve) => unanswered.push(resolve));
const open = (): Socket => connect(port(), '127.0.0.1').on('error', () => undefined);

/** Server that answers only the path `/quick`. */
const server = createServer((request, response) => request.url === '/quick' && response.end('ok'));
const port = (): number => (server.address() as AddressInfo).port;

beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
afterEach(() => {
  for (const timer of timers.splice(0)) clearTimeout(timer);
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

let earlier: Emit | undefined;
let kept: JobRecord | undefined;

it.each<[string, JobDefinition]>([
  ['a promise in map', { map: ({ emit }) => leaving(emit, () => slow(HOUR_MS)) }],
  ['a promise in mapBatch', { mapBatch: ({ emit }) => leaving(emit, () => slow(HOUR_MS)) }],
  ['a promise in reduce', { map: pass, reduce: (_key, _values, emit) => leaving(emit, () => slow(HOUR_MS)) }],
  [
    'a promise in combine',
    { map: pass, combine: (key, _values, emit) => void slow(HOUR_MS).then(() => emit(key, 1)), reduce() {} },
  ],
  ['a short timer', { map: ({ emit }) => after(20, () => emit('k', 1)) }],
  ['a long timer', { map: ({ emit }) => after(HOUR_MS, () => emit('k', 1)) }],
  ['a callback in reduce', { map: pass, reduce: (_key, _values, emit) => readFile(__filename, () => emit('k', 1)) }],
  ['the emit of an earlier record', { map: ({ emit }) => (earlier ??= emit)('k', 1) }],
  ['a record for later', { map: (record) => record.emit((kept ??= record).bytes, 1) }],
  ['a short promise in an async map', { map: async ({ emit }) => leaving(emit, () => slow(20)) }],
  ['a long promise in an async map', { limits, map: async ({ emit }) => leaving(emit, () => slow(HOUR_MS)) }],
  ['an interval that emits', { map: ({ emit }) => void timers.push(setInterval(() => emit('k', 1), HOUR_MS)) }],
  ['a short timer without a reference', { map: ({ emit }) => void setTimeout(() => emit('k', 1), 20).unref() }],
  [
    'a long timer without a reference',
    { map: ({ emit }) => void timers.push(setTimeout(() => emit('k', 1), HOUR_MS).unref()) },
  ],
  [
    'an interval without a reference that emits',
    { map: ({ emit }) => void timers.push(setInterval(() => emit('k', 1), HOUR_MS).unref()) },
  ],
  ['a promise of a top-level client', { limits, map: async ({ emit }) => leaving(emit, ask) }],
  ['a listener of a connection', { limits, map: async ({ emit }) => void open().on('data', () => emit('k', 1)) }],
  [
    'a request in an async map',
    {
      limits,
      map: async ({ emit }) => leaving(emit, () => fetch(`http://127.0.0.1:${port()}/`).catch(() => undefined)),
    },
  ],
])('a function that leaves %s fails the job, without a skip or a second attempt', async (_, job) => {
  await expect(runJob(defineJob({ ...job, onError: 'skip' }), { f: 'a\nb\n' })).rejects.toMatchObject({
    failure: { kind: 'input', message: expect.stringMatching(/await is missing|missing await/) as string },
  });
});

it('a lookup that is not awaited fails the job, however slow the store is', async () => {
  const map = async ({ store, emit }: MapCall): Promise<void> => leaving(emit, () => store.get('a'));
  const job = defineJob({ limits, lookups: true, map });
  const lookups = { read: () => slow(HOUR_MS).then(() => []) };
  const intervals = jest.spyOn(globalThis, 'setInterval').mockReturnValue(undefined as never);
  await expect(runJob(job, { f: 'a' }, { lookups })).rejects.toThrow('map has left a lookup running');
  intervals.mockRestore();
});

it('the error names the record whose work was not awaited', async () => {
  const job = defineJob({ map: ({ value, emit }) => void (value === 'b' && leaving(emit, () => slow(HOUR_MS))) });
  await expect(runLocal(job, ['a', 'b', 'c'])).rejects.toThrow('map failed on "b" at byte 2');
});

let pooled: Socket | undefined;

it.each<[string, () => Promise<unknown>]>([
  ['the timer of a race', () => Promise.race([slow(1), slow(30)])],
  ['a race whose loser never ends', () => Promise.race([slow(1), new Promise(() => undefined)])],
  ['an interval', async () => timers.push(setInterval(() => undefined, HOUR_MS))],
  ['a timer without a reference', async () => timers.push(setTimeout(() => undefined, HOUR_MS).unref())],
  ['an idle connection', async () => (pooled ??= open())],
  ['an idle connection and a cancelled timeout', () => raceWithTimeout().then(open)],
  ['a response that it has not read', () => fetch(`http://127.0.0.1:${port()}/quick`)],
  ['the connection of fetch', async () => (await fetch(`http://127.0.0.1:${port()}/quick`)).text()],
])('an async map may leave %s', async (_, work) => {
  const map = async (record: JobRecord): Promise<void> => {
    await work();
    pass(record);
  };
  expect((await runLocal(defineJob({ map }), ['a'])).pairs).toEqual([['a', '1']]);
});

it('a synchronous function may be the first to use the standard output', async () => {
  // Node.js opens that stream at its first use, and gives it this mark.
  const map = (): void => void Object.assign(open(), { _isStdio: true });
  expect((await runLocal(defineJob({ map }), ['a'])).pairs).toEqual([]);
});

it('the timers of other code in the process do not concern a job', async () => {
  const running = runLocal(defineJob({ map: pass, reduce: 'sum' }), ['a']);
  const another = (): void => void timers.push(setTimeout(another, 1));
  another();
  expect((await running).pairs).toEqual([['a', '1']]);
});
