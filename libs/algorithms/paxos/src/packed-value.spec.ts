import { NO_BALLOT } from './ballot';
import { deliveryOf } from './delivery';
import { withFencingBallot } from './fencing';
import { packed, PackedValue } from './packed-value';
import { sameValue, valueBytes } from './value';

const commands = Array.from({ length: 20 }, (_, size) => Buffer.alloc(size, size));

it('a packed value has the commands and the size of its array', () => {
  const value = packed(commands);
  expect(value).toBeInstanceOf(PackedValue);
  expect([...value]).toEqual(commands);
  expect(valueBytes(value)).toBe(valueBytes(commands));
  expect(sameValue(value, commands)).toBe(true);
  expect(sameValue(value, packed(commands.toReversed()))).toBe(false);
});

it('a packed value is delivered without its fencing ballot', () => {
  const term = { round: 2, replica: 1 };
  const value = withFencingBallot(commands, term);
  expect(deliveryOf({ instance: 1, value }, NO_BALLOT)).toMatchObject({ commands, term });
});
