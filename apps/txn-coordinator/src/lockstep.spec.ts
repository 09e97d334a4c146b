import { ManualTime } from '@synod/metadata/testing';
import { Lockstep } from './lockstep';

/** Sends requests with the given latencies, all in one event-loop turn. Returns the delivery time of each answer. */
function deliveryTimes(latenciesUs: readonly number[], roundTripUs = 0): Promise<number[]> {
  const time = new ManualTime();
  const lockstep = new Lockstep({ clock: time, timers: time }, () => roundTripUs);
  const startUs = time.monotonicUs();
  const send = async (latencyUs: number): Promise<number> => {
    await lockstep.join(new Promise<void>((resolve) => time.after(latencyUs, resolve)));
    return time.monotonicUs() - startUs;
  };
  return time.until(Promise.all(latenciesUs.map(send)));
}

describe('Lockstep', () => {
  it.each([
    ['a lone request is not delayed', [3_000], [3_000]],
    ['the requests of one turn are answered together', [3_000, 4_000], [4_000, 4_000]],
    ['a blocked request at most doubles the latency of another', [3_000, 7_000, 900_000], [6_000, 7_000, 900_000]],
    ['no answer is held for more than 20 ms', [100_000, 900_000], [120_000, 900_000]],
  ])('%s', async (_, latenciesUs, expected) => {
    expect(await deliveryTimes(latenciesUs)).toEqual(expected);
  });

  it('holds an answer for less than a millisecond at a round trip of 35 ms', async () => {
    expect(await deliveryTimes([35_000, 70_000], 35_000)).toEqual([35_869, 70_000]);
  });
});
