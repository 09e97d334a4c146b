import { setImmediate as nextTurn } from 'node:timers/promises';
import { WriteFlow } from './write-flow';

const MIB = 1 << 20;

it('64 batches of 1 MiB run in order, two at a time', async () => {
  const flow = new WriteFlow({ congestion: () => undefined });
  const running = new Map<number, () => void>();
  for (let index = 0; index < 64; index++) flow.schedule(MIB, () => new Promise((end) => running.set(index, end)));
  for (let index = 0; index < 63; index++) {
    expect([...running.keys()]).toEqual([index, index + 1]);
    running.get(index)?.();
    running.delete(index);
    await nextTurn();
  }
});

it('a disk that stays congested lets one window of batches start after each flush', async () => {
  const flushes: (() => void)[] = [];
  const flow = new WriteFlow({ congestion: () => new Promise((flushed) => flushes.push(flushed)) });
  const run = jest.fn(() => Promise.resolve());
  for (const bytes of [8 * MIB, MIB, MIB, MIB]) flow.schedule(bytes, run);
  for (const started of [0, 1, 3, 4]) {
    await nextTurn();
    expect(run).toHaveBeenCalledTimes(started);
    flushes.shift()?.();
  }
});

it('a node rejects writes beyond 64 MiB until an earlier write has ended', async () => {
  const flow = new WriteFlow({ congestion: () => undefined });
  const write = jest.fn(() => Promise.resolve('written'));
  const first = flow.admit(64 * MIB, () => nextTurn().then(() => Promise.reject(new Error('failed'))));
  await expect(flow.admit(1, write)).rejects.toMatchObject({ kind: 'overloaded' });
  expect(write).not.toHaveBeenCalled();
  await expect(first).rejects.toThrow('failed');
  expect(await flow.admit(64 * MIB, write)).toBe('written');
});
