import { ManualTime } from '@synod/metadata/testing';
import { callWithin } from '@synod/runtime';
import { BidAdmission } from './bid-admission';

it('bids with time to spare take their places at once, even behind long holds', () => {
  const time = new ManualTime();
  const ports = { clock: time, timers: time, closed: new AbortController().signal };
  const admission = new BidAdmission(ports, (unseen) => (4 + unseen) * 1e6, jest.fn());
  const isPlaced = Array.from({ length: 6 }, () => admission.enter(callWithin(time, 10e6)) === undefined);
  expect(isPlaced).toEqual([true, true, true, true, true, false]);
});
