import { UNITS } from './aggregation';
import { Calendar } from './calendar';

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
  const calendars = UNITS.map((unit) => new Calendar({ field: 'at', unit, zone }));
  expect(calendars.map((calendar) => calendar.nameOf(calendar.startOf(new Date(time)) as number)).join(' ')).toBe(
    expected,
  );
});
