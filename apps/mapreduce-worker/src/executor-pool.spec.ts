import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { silentLog, systemClock, systemTimers } from '@synod/runtime';
import { ExecutorPool, type ExecutorPoolOptions } from './executor-pool';
import { DEFAULT_SETTINGS, type Order } from '@synod/engine';

/** Source code of a fake executor. The attempt id selects its behaviour, such as `fail` or `hang`. */
const EXECUTOR = `
const { appendFileSync } = require('node:fs');
process.on('message', (order) => {
  const what = order.attempt.split('-')[0];
  appendFileSync(__dirname + '/started', process.pid + ' ' + order.attempt + '\\n');
  const finished = { kind: 'finished', counters: {}, offsets: [0] };
  if (what === 'finish') process.send(finished);
  if (what === 'fail') process.send({ kind: 'failed', failure: { kind: 'user', message: 'no' } });
  if (what === 'exit') { console.error('TypeError: boom'); process.exit(3); }
  if (what === 'blab') process.send({ kind: 'failed', failure: { kind: 'user', message: 'got ' + order.token } });
  if (what === 'dump') throw new Error('got ' + order.token);
  if (what === 'hang') for (;;) {}
  if (what === 'progress') { process.send({ kind: 'progress', records: 7 }); }
});
process.send({ kind: 'ready' });
`;

let folder: string;
let pool: ExecutorPool;

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-pool-'));
  writeFileSync(path.join(folder, 'executor.js'), EXECUTOR);
});
afterEach(() => {
  pool.close();
  rmSync(folder, { recursive: true });
});

function open(change: Partial<ExecutorPoolOptions> = {}): void {
  const entry = path.join(folder, 'executor.js');
  const options = { entry, consensus: [], heapMb: 64, slots: 1, noProgressMs: 60_000, attemptsPerExecutor: 100 };
  pool = new ExecutorPool({ clock: systemClock, timers: systemTimers, log: silentLog }, { ...options, ...change });
}

function order(attempt: string, bundle?: string): Order {
  return {
    kind: 'map',
    attempt,
    program: bundle === undefined ? { kind: 'built-in', name: 'wordcount' } : { kind: 'user', path: bundle },
    settings: DEFAULT_SETTINGS,
    scratchPrefix: '',
    split: { kind: 'files', folder: Buffer.from('/'), ranges: [] },
    output: { kind: 'file', path: '/nowhere' },
  };
}

/** Returns the started attempts, each with the id of the process that ran the attempt. */
function started(): [pid: string, attempt: string][] {
  const text = readFileSync(path.join(folder, 'started'), 'utf8').trim();
  return text.split('\n').map((line) => line.split(' ') as [string, string]);
}

async function eventually(fact: () => boolean): Promise<void> {
  while (!fact()) await new Promise((resolve) => setTimeout(resolve, 10));
}

describe('the executors of a worker', () => {
  it('run attempts one after the other in one process', async () => {
    open();
    const ends = await Promise.all(['finish-1', 'finish-2', 'finish-3'].map((attempt) => pool.run(order(attempt))));
    expect(ends.map(({ kind }) => kind)).toEqual(['finished', 'finished', 'finished']);
    expect(new Set(started().map(([pid]) => pid)).size).toBe(1);
    expect(started().map(([, attempt]) => attempt)).toEqual(['finish-1', 'finish-2', 'finish-3']);
  });

  it('start when attempts need them, up to the number of slots', async () => {
    open({ slots: 2 });
    await pool.run(order('finish-1'));
    await pool.run(order('finish-2'));
    expect(new Set(started().map(([pid]) => pid)).size).toBe(1);
    const hanging = ['hang-1', 'hang-2', 'hang-3'].map((attempt) => pool.run(order(attempt)));
    await eventually(() => started().length === 4);
    expect([pool.busy, pool.queued]).toEqual([2, 1]);
    for (const attempt of ['hang-3', 'hang-2', 'hang-1']) pool.stop(attempt);
    expect(await Promise.all(hanging)).toEqual([{ kind: 'stopped' }, { kind: 'stopped' }, { kind: 'stopped' }]);
    expect(new Set(started().map(([pid]) => pid)).size).toBe(2);
  });

  it('are replaced when an attempt fails, and when they die, with the last error as the reason', async () => {
    open();
    expect(await pool.run(order('fail-1'))).toEqual({ kind: 'failed', failure: { kind: 'user', message: 'no' } });
    expect(await pool.run(order('exit-1'))).toEqual({
      kind: 'failed',
      failure: { kind: 'user', message: 'the executor exited with code 3: TypeError: boom' },
    });
    expect(await pool.run(order('finish-1'))).toMatchObject({ kind: 'finished' });
    expect(new Set(started().map(([pid]) => pid)).size).toBe(3);
  });

  it('are replaced between two programs of users, so that no code meets the leftovers of another', async () => {
    open();
    for (const bundle of ['/a.cjs', '/a.cjs', '/b.cjs']) await pool.run(order(`finish-${bundle}`, bundle));
    const [first, second, third] = started().map(([pid]) => pid);
    expect(second).toBe(first);
    expect(third).not.toBe(first);
  });

  it('serve only one job of a secure cluster', async () => {
    open();
    for (const token of ['job:a', 'job:a', 'job:b']) await pool.run({ ...order('finish-1', '/same.cjs'), token });
    const [first, second, third] = started().map(([pid]) => pid);
    expect(second).toBe(first);
    expect(third).not.toBe(first);
  });

  it.each(['blab', 'dump'])('keep the token of a job out of failure texts (%s)', async (attempt) => {
    open();
    const end = await pool.run({ ...order(attempt), token: 'job:secret' });
    expect(end).toMatchObject({ failure: { message: expect.stringMatching(/got \[token\]$/) as string } });
  });

  it('are replaced after their number of attempts', async () => {
    open({ attemptsPerExecutor: 2 });
    for (const attempt of ['finish-1', 'finish-2', 'finish-3']) await pool.run(order(attempt));
    expect(new Set(started().map(([pid]) => pid)).size).toBe(2);
  });

  it('stop an attempt at once, in an endless loop or still waiting', async () => {
    open();
    const running = pool.run(order('hang-1'));
    const waiting = pool.run(order('finish-2'));
    await eventually(() => pool.busy === 1);
    pool.stop('finish-2');
    expect(await waiting).toEqual({ kind: 'stopped' });
    pool.stop('hang-1');
    expect(await running).toEqual({ kind: 'stopped' });
    expect(await pool.run(order('finish-3'))).toMatchObject({ kind: 'finished' });
  });

  it('kill an attempt that shows no progress', async () => {
    open({ noProgressMs: 300 });
    expect(await pool.run(order('hang-1'))).toMatchObject({
      kind: 'failed',
      failure: { message: expect.stringContaining('no progress for 0.3 s') as string },
    });
  });

  it('tell how far running attempts are', async () => {
    open();
    void pool.run(order('progress-1'));
    await eventually(() => pool.progress()[0]?.records === 7);
    expect(pool.progress()).toEqual([{ attempt: 'progress-1', records: 7 }]);
  });
});
