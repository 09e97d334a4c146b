import { ManualTime } from '@synod/metadata/testing';
import { Waves } from './waves';

/**
 * Sends one costly request, and a sequence of `chainLength` normal requests at the same time. Returns the number of the wave (batch) in
 * which the costly request was sent.
 */
async function waveOfCostlyRequest(chainLength: number, roundTripUs = 0): Promise<number> {
  const time = new ManualTime();
  const waves = new Waves({ clock: time, timers: time }, () => roundTripUs);
  const startUs = time.monotonicUs();
  const send = (): Promise<void> => new Promise((resolve) => time.after(1_000, resolve));
  const chain = async (): Promise<void> => {
    for (let step = 0; step < chainLength; step++) await waves.join(send);
  };
  const answered = waves.join(send, 'costly').then(() => time.monotonicUs());
  const [answeredUs] = await time.until(Promise.all([answered, chain()]));
  return (answeredUs - startUs) / 1_000;
}

it.each([
  ['leaves at once if it is alone', 0, 1],
  ['lets a normal request go first', 1, 2],
  ['skips at most two waves', 10, 3],
])('a costly request %s', async (_, chainLength, wave) => {
  expect(await waveOfCostlyRequest(chainLength)).toBe(wave);
});

it('a costly request skips no wave if many waves are in flight', async () => {
  expect(await waveOfCostlyRequest(10, 35_000)).toBe(1);
});
