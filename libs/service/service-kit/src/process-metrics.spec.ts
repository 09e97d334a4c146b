import { Registry } from 'prom-client';
import { systemClock } from '@synod/runtime';
import { LoopDelay } from './loop-delay';
import { exposeProcess } from './process-metrics';

afterEach(() => jest.useRealTimers().restoreAllMocks());

it("a blocked event loop shows under prom-client's names, in the next scrape only", async () => {
  jest.useFakeTimers({ now: 0 });
  let blockedMs = 0;
  jest.spyOn(systemClock, 'monotonicUs').mockImplementation(() => (Date.now() + blockedMs) * 1_000);
  const registry = new Registry();
  new LoopDelay().onSample(exposeProcess(registry));
  const scrape = async (statistic: string): Promise<number> => {
    jest.advanceTimersByTime(1_000);
    return Number(
      new RegExp(`^nodejs_eventloop_lag_${statistic}_seconds (.*)$`, 'm').exec(await registry.metrics())?.[1],
    );
  };
  blockedMs = 2_000;
  expect(await scrape('p99')).toBeCloseTo(2, 1);
  expect(await scrape('max')).toBeCloseTo(0, 2);
});
