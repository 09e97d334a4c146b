import { Decimal } from '../values/decimal';
import { forRecord } from './record-values';

it('a record gets numbers, Dates and text for the values that those hold exactly, and the row stays as it is', () => {
  const price = Decimal.from('1.10');
  const row = {
    items: [{ price }],
    day: Temporal.PlainDate.from('2026-01-31'),
    at: Temporal.Instant.from('2026-01-31T12:00:00.001Z'),
    opens: Temporal.PlainTime.from('08:30'),
  };
  expect(forRecord(row)).toEqual({
    items: [{ price: 1.1 }],
    day: new Date('2026-01-31'),
    at: new Date('2026-01-31T12:00:00.001Z'),
    opens: '08:30:00',
  });
  expect(row.items[0]!.price).toBe(price);
});

it.each([
  [Decimal.from('12345678901234567.89'), 'toString()'],
  [Temporal.Instant.from('2026-01-31T12:00:00.000001Z'), "round('millisecond')"],
  [Temporal.PlainDateTime.from('2026-01-31T12:00'), 'toZonedDateTime'],
])('a record refuses %s, and says how to convert it', (value, remedy) => {
  expect(() => forRecord({ items: [{ value }] })).toThrow("the field 'items.0.value'");
  expect(() => forRecord({ value })).toThrow(remedy);
});
