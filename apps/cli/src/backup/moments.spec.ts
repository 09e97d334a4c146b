import { millisecondsOf } from './folder';
import { parseMoment } from './moments';

it.each(['2027-01-31T14:05:00Z', '2027-01-31 14:05z', '2027-01-31T22:05:00.000+08:00', '2027-01-31 09:05 -0500'])(
  'the moment %s is the end of its millisecond',
  (text) => {
    const timeMs = Date.UTC(2027, 0, 31, 14, 5);
    expect([parseMoment(text), parseMoment(text) + 1n].map(millisecondsOf)).toEqual([timeMs, timeMs + 1]);
  },
);

it('a timestamp of the store stands for itself', () => {
  expect(parseMoment('472226666905600001')).toBe(472_226_666_905_600_001n);
});

it.each(['2027-01-31T14:05:00', '2027-01-31', '2027-02-30T00:00Z', '2027-01-31T25:00Z', '1801404300000', 'yesterday'])(
  'the moment %s is refused',
  (text) => expect(() => parseMoment(text)).toThrow('a time with its zone'),
);
