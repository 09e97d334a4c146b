import { fitsNumber, lossIn } from './exact-values';
import { parseTime } from './iso-times';

it.each(['0', '-0.0', '1.10', '.5', '1E3', '0.10000000000000001', '9007199254740992', '5e-324', '0.48398208618164062'])(
  'a number holds %s',
  (text) => {
    expect(fitsNumber(text)).toBe(true);
  },
);

it.each(['9007199254740993', '9007199254740993.0', '1152921504606846976', '0.12345678901234567890', '1e999', '1e-999'])(
  'a number does not hold %s',
  (text) => {
    expect(fitsNumber(text)).toBe(false);
  },
);

it('digits in a string, and one name in two objects, are no loss', () => {
  expect(lossIn('{"a":[{"a":"\\"9007199254740993"},{"a":1}]}')).toBeUndefined();
});

it.each(['1970-01-01', '1970-01-01 02:00:00+02', '1970-01-01T05:30+05:30', '1970-01-01 00:00:00.000000 UTC'])(
  '%s is the epoch',
  (text) => {
    expect(parseTime(text)).toMatchObject({ date: new Date(0), finerNanos: 0, lacksZone: false, isRounded: false });
  },
);
