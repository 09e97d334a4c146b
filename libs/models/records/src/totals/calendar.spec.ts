import type { Period } from './aggregation';
import { Calendar } from './calendar';

function nameOf(unit: Period['unit'], zone: string, time: string): string {
  const calendar = new Calendar({ field: 'at', unit, zone });
  return calendar.nameOf(calendar.startOf(new Date(time)) as number);
}

it.each([
  ['UTC', '1969-12-31T23:59:59.999Z', '1969-12-31 1970-W01 1969-12'],
  ['UTC', '2021-01-03T23:59:59.999Z', '2021-01-03 2020-W53 2021-01'],
  ['UTC', '2024-12-30T00:00:00Z', '2024-12-30 2025-W01 2024-12'],
  ['UTC', '0001-01-01T00:00:00Z', '0001-01-01 0001-W01 0001-01'],
  ['-03:30', '2024-03-01T03:29:59Z', '2024-02-29 2024-W09 2024-02'],
  // Days of 23 and 25 hours.
  ['Europe/Berlin', '2024-03-31T22:00:00Z', '2024-04-01 2024-W14 2024-04'],
  ['Europe/Berlin', '2024-10-27T22:59:59Z', '2024-10-27 2024-W43 2024-10'],
  // The clocks went back at midnight.
  ['America/Sao_Paulo', '2018-02-18T02:00:00Z', '2018-02-17 2018-W07 2018-02'],
  // Samoa left out a day.
  ['Pacific/Apia', '2011-12-30T09:59:59.999Z', '2011-12-29 2011-W52 2011-12'],
  ['Pacific/Apia', '2011-12-30T10:00:00Z', '2011-12-31 2011-W52 2011-12'],
  // The offset was 8:05:43.
  ['Asia/Shanghai', '1899-12-31T15:54:16Z', '1899-12-31 1899-W52 1899-12'],
  ['Asia/Shanghai', '1899-12-31T15:54:17Z', '1900-01-01 1900-W01 1900-01'],
  // The first and the last Date.
  ['America/New_York', '-271821-04-20T00:00:00Z', '-271821-04-19 -271821-W16 -271821-04'],
  ['Asia/Shanghai', '+275760-09-13T00:00:00Z', '+275760-09-13 +275760-W37 +275760-09'],
])('in %s, %s lies in %s', (zone, time, expected) => {
  expect((['day', 'week', 'month'] as const).map((unit) => nameOf(unit, zone, time)).join(' ')).toBe(expected);
});

it.each([
  ['UTC', '1969-12-31T23:59:59.999Z', '1969-12-31T23:00+00:00', '1969'],
  ['Asia/Kathmandu', '2024-12-31T18:14:59.999Z', '2024-12-31T23:00+05:45', '2024'],
  ['Asia/Kathmandu', '2024-12-31T18:15:00Z', '2025-01-01T00:00+05:45', '2025'],
  ['-03:30', '1960-01-01T03:29:59Z', '1959-12-31T23:00-03:30', '1959'],
  // The clocks skip an hour, and repeat one.
  ['Europe/Berlin', '2024-03-31T01:00:00Z', '2024-03-31T03:00+02:00', '2024'],
  ['Europe/Berlin', '2024-10-27T00:59:59Z', '2024-10-27T02:00+02:00', '2024'],
  ['Europe/Berlin', '2024-10-27T01:00:00Z', '2024-10-27T02:00+01:00', '2024'],
  // The clocks went from 2:00 to 2:30. At the new offset, 2:00 is the time that they showed as 1:30.
  ['Australia/Lord_Howe', '2024-10-05T15:45:00Z', '2024-10-06T01:30+10:30', '2024'],
  ['Asia/Shanghai', '1899-12-31T15:54:17Z', '1900-01-01T00:00+08:05:43', '1900'],
  // The first and the last Date.
  ['America/New_York', '-271821-04-20T00:00:00Z', '-271821-04-19T19:00-04:56:02', '-271821'],
  ['Asia/Shanghai', '+275760-09-13T00:00:00Z', '+275760-09-13T08:00+08:00', '+275760'],
])('in %s, %s lies in the hour %s of the year %s', (zone, time, hour, year) => {
  expect([nameOf('hour', zone, time), nameOf('year', zone, time)]).toEqual([hour, year]);
});
