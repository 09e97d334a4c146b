import { CatchUp } from './catch-up';
import { Members } from './members';
import { Outbox } from './outbox';

describe('catch-up', () => {
  const outbox = new Outbox();
  let catchUp: CatchUp;

  beforeEach(() => {
    catchUp = new CatchUp({ current: new Members(2, [1, 2, 3]) }, { retransmitTicks: 2 }, outbox);
  });

  /** Triggers a catch-up request. Returns its recipient and first requested instance, or `undefined` if nothing was sent. */
  function asks(knownThrough: number): [number, number] | undefined {
    catchUp.request(knownThrough);
    const [envelope] = outbox.take().sendNow;
    if (envelope?.message.kind !== 'catch-up') return undefined;
    return [envelope.to, envelope.message.firstInstance];
  }

  it('asks the peer that reported the missing values, one request at a time', () => {
    expect(asks(4)).toBeUndefined();
    catchUp.noteChosen(9, 3);
    expect(asks(4)).toEqual([3, 5]);
    expect(asks(4)).toBeUndefined();
    expect(catchUp.isBehind(4)).toBe(true);
  });

  it('requests the next page, and stops when nothing is missing', () => {
    catchUp.noteChosen(9, 3);
    asks(4);
    catchUp.replied(3, true, 9, 7);
    expect(asks(7)).toEqual([3, 8]);
    catchUp.replied(3, true, 9, 9);
    expect(asks(9)).toBeUndefined();
    expect(catchUp.isBehind(9)).toBe(false);
  });

  it('asks another peer after a timeout', () => {
    catchUp.noteChosen(9, 3);
    asks(4);
    catchUp.tick();
    expect(asks(4)).toBeUndefined();
    catchUp.tick();
    expect(asks(4)).toEqual([1, 5]);
  });

  it('returns to a reporter that is not a known member, after all known members were silent', () => {
    catchUp.noteChosen(9, 7);
    const asked = [1, 2, 3, 4].map(() => {
      catchUp.tick();
      catchUp.tick();
      return asks(4)?.[0];
    });
    expect(asked).toEqual([7, 1, 3, 7]);
  });

  it('asks another peer if the first one has no more values', () => {
    catchUp.noteChosen(9, 3);
    asks(4);
    catchUp.replied(3, true, 6, 6);
    expect(asks(6)).toEqual([1, 7]);
    catchUp.replied(1, false, 6, 6);
    expect(asks(6)).toBeUndefined(); // The next request waits for a tick. Otherwise two replicas without new values would keep each other busy.
  });
});
