import { defineJob } from '../api/define-job';
import type { JobRecord } from '../api/job';
import { BLOCK_BYTES } from '../input/block';
import { runLocal } from '../local/run-local';
import type { ExecutorReport } from '../attempt/orders';
import { runJob } from '../testing/local-engine';

const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

beforeEach(() => jest.useFakeTimers({ now: 0 }));
afterEach(() => jest.useRealTimers());

async function inVirtualTime<T>(running: Promise<T>): Promise<T> {
  return (await Promise.all([running, jest.runAllTimersAsync()]))[0];
}

describe('an asynchronous map', () => {
  it('reaches its concurrency, and keeps the input order and the bytes of waiting records', async () => {
    const lines = numbers(20).map((at) => String(at).padEnd(BLOCK_BYTES / 3));
    let [running, most] = [0, 0];
    const map = async (record: JobRecord): Promise<void> => {
      most = Math.max(most, ++running);
      await sleep((record.offset * 7) % 13);
      record.emit(record.value.trim(), --running);
    };
    const { pairs } = await inVirtualTime(runLocal(defineJob({ map, concurrency: 5 }), lines));
    expect(pairs.map(([key]) => Number(key))).toEqual(numbers(20));
    expect(most).toBe(5);
  });

  it('runs only a bounded window ahead of a stuck call, and then reports no progress', async () => {
    const map = jest.fn(({ data }: JobRecord) => sleep(data === 0 ? 60_000 : 1));
    const report = jest.fn();
    const running = runJob(defineJob({ map, concurrency: 2 }), { f: numbers(40).join('\n') }, { report });
    await jest.advanceTimersByTimeAsync(59_000);
    expect(map).toHaveBeenCalledTimes(32);
    expect(report).not.toHaveBeenCalled();
    await inVirtualTime(running);
  });

  it('lets open calls end before it fails, but does not wait for a stuck call', async () => {
    const ended: number[] = [];
    const map = async ({ data }: JobRecord<number>): Promise<void> => {
      await sleep(data);
      if (ended.push(data) === 1) throw new Error('503');
    };
    const endedAtFailure = runLocal(defineJob({ map, concurrency: 3 }), [10, 500, 60_000]).catch(() => [...ended]);
    expect(await inVirtualTime(endedAtFailure)).toEqual([10, 500]);
  });

  it('keeps its rate across tasks, and does not burst after a slow call', async () => {
    const starts: number[] = [];
    const map = async ({ emit }: JobRecord): Promise<void> => {
      await sleep(starts.push(Date.now()) === 1 ? 1_000 : 0);
      emit('k', 1);
    };
    // Virtual time would race ahead while a task waits for its output file, so the results stay in memory.
    const job = defineJob({ inputs: { first: { store: 'a/' }, second: { store: 'b/' } }, map, rate: 10 });
    await inVirtualTime(runLocal(job, { first: numbers(4), second: numbers(1) }));
    const gaps = starts.slice(1).map((ms, at) => Math.round((ms - starts[at]!) / 10) * 10);
    expect(gaps).toEqual([1_000, 90, 100, 100]);
  });

  it('reports its progress while it waits for a low rate', async () => {
    const shares: number[] = [];
    const report = (sent: ExecutorReport): void => void (sent.kind === 'progress' && shares.push(sent.done));
    // Virtual time would race ahead while the task waits for an output file.
    const done = (): Promise<void> => Promise.resolve();
    const sink = { resumed: undefined, format: 'store', due: false, save: done, finish: done, close: done } as const;
    const openSink = () => ({ ...sink, refusal: () => undefined, add() {} });
    await inVirtualTime(runJob(defineJob({ map() {}, rate: 1 }), { f: 'a\nb\n' }, { report, openSink }));
    expect(shares).toEqual([0, 0, 0, 0, 0, 0.5, 0.5, 0.5, 0.5, 0.5]);
  });
});
