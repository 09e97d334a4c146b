import { callWithin, Failover, SynodError, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { DirectReach, tunnelWanted } from './forwarded-port';

it('the option of a client outranks SYNOD_TUNNEL, which must be a switch', () => {
  const wanted = (text: string | undefined, option?: boolean): boolean => tunnelWanted(option, { SYNOD_TUNNEL: text });
  expect([undefined, '', '0', 'false', '1', 'TRUE'].map((text) => wanted(text))).toEqual([
    false,
    false,
    false,
    false,
    true,
    true,
  ]);
  expect([wanted('1', false), wanted('0', true)]).toEqual([false, true]);
  expect(() => wanted('m1:2379')).toThrow('SYNOD_TUNNEL must be 1 or 0, not "m1:2379"');
});

describe('the error of a write whose answer is lost', () => {
  /** Sends one write to each address in turn, and returns the last error. The addresses `answering` answer. */
  async function lastError(addresses: readonly string[], answering: readonly string[]): Promise<unknown> {
    const reach = new DirectReach(['endpoint:1']);
    const failover = new Failover({ clock: systemClock, timers: systemTimers, random: systemRandom, reach });
    let last: unknown;
    for (const address of addresses) {
      const target = { name: 'shard 0', candidates: () => [address], led: false, leader: undefined };
      const ask = (): Promise<void> =>
        answering.includes(address) ? Promise.resolve() : Promise.reject(new SynodError('outcome-unknown', 'silent'));
      const rules = { effect: 'once', tryTimeoutUs: Infinity } as const;
      last = await failover
        .run(target, callWithin(systemClock, 60_000_000), rules, ask)
        .catch((error: unknown) => error);
    }
    return last;
  }

  it('names the tunnel and keeps its kind, if only an endpoint has ever answered', async () => {
    const error = { kind: 'outcome-unknown', message: expect.stringMatching(/^silent; .*SYNOD_TUNNEL=1/) as unknown };
    expect(await lastError(['endpoint:1', 'a:1'], ['endpoint:1'])).toMatchObject(error);
  });

  it('does not name the tunnel if another node has answered, or if the endpoint itself is silent', async () => {
    expect(await lastError(['b:1', 'a:1'], ['b:1'])).toMatchObject({ message: 'silent' });
    expect(await lastError(['endpoint:1'], [])).toMatchObject({ message: 'silent' });
  });
});
