import { Draws } from '@synod/simulation';
import { HotKeys } from './hot-keys';

function someHotKeys() {
  const time = { nowUs: 0 };
  const hotKeys = new HotKeys({
    clock: { monotonicUs: () => time.nowUs, wallMs: () => 0 },
    random: new Draws(1, 'sample', 'node'),
  });
  return { time, hotKeys };
}

describe('hot keys', () => {
  it('are found among 100,000 cold keys, even if they become hot late', () => {
    const { time, hotKeys } = someHotKeys();
    for (let index = 0; index < 100_000; index++) hotKeys.note(Buffer.from(`cold${index}`), 'reads', time.nowUs);
    for (let index = 0; index < 25_000; index++) hotKeys.note(Buffer.from('hot'), 'writes', time.nowUs);
    const [hot, ...others] = hotKeys.hottest();
    expect([String(hot?.key), hot?.readsPerSecond, others]).toEqual(['hot', 0, []]);
    expect(Math.abs((hot?.writesPerSecond ?? 0) - 5_000)).toBeLessThan(1_000);
  });

  it('are exact at a low rate, and cool down', () => {
    const { time, hotKeys } = someHotKeys();
    hotKeys.note(Buffer.from('a'), 'reads', time.nowUs);
    time.nowUs = 8_000_000;
    expect(hotKeys.hottest()).toEqual([{ key: Buffer.from('a'), readsPerSecond: 1 / 8, writesPerSecond: 0 }]);
    time.nowUs = 20_000_000;
    expect(hotKeys.hottest()).toEqual([]);
  });
});
