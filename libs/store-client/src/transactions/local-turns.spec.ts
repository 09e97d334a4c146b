import { ManualTime } from '@synod/metadata/testing';
import { type Call, type Cancel, UNLIMITED } from '@synod/runtime';
import { LocalTurns } from './local-turns';

const LEASE_US = 1_000_000;

/** Returns turns whose takers are named by their keys, one letter for each key. Later takers are younger. */
function someTurns() {
  const time = new ManualTime();
  const turns = new LocalTurns({ clock: time, timers: time });
  const ends = new Map<string, Cancel>();
  let priority = 0n;
  const take = (keys: string, call: Call = UNLIMITED): Promise<unknown> =>
    turns.take(keys.split(''), ++priority, LEASE_US, call).then((end) => ends.set(keys, end));
  const begun = async (): Promise<string[]> => {
    await new Promise(setImmediate);
    return [...ends.keys()];
  };
  return { time, take, begun, end: (keys: string) => ends.get(keys)?.() };
}

describe('LocalTurns', () => {
  it('lets younger transactions overtake, except at the keys of the oldest waiter', async () => {
    const { take, begun, end } = someTurns();
    for (const keys of ['ab', 'bc', 'ad', 'ce', 'df']) void take(keys);
    expect(await begun()).toEqual(['ab', 'df']);
    end('ab');
    expect(await begun()).toEqual(['ab', 'df', 'bc']);
  });

  it('ends a turn with its lease, and ignores the later end', async () => {
    const { time, take, begun, end } = someTurns();
    for (const keys of ['ab', 'ac', 'ad']) void take(keys);
    await time.advance(LEASE_US);
    end('ab');
    expect(await begun()).toEqual(['ab', 'ac']);
  });

  it('frees the keys of a waiter whose call is aborted', async () => {
    const { take, begun } = someTurns();
    const abort = new AbortController();
    void take('ab');
    const aborted = take('bc', { ...UNLIMITED, signal: abort.signal });
    void take('cd');
    abort.abort(new Error('stop'));
    await expect(aborted).rejects.toThrow('stop');
    expect(await begun()).toEqual(['ab', 'cd']);
  });
});
