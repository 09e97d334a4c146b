import { DueTimes } from './due-times';

function next(cron: string, zone: string, after: string, count: number): string[] {
  const times = new DueTimes(cron, zone);
  let timeMs = Date.parse(after);
  return Array.from({ length: count }, () =>
    new Date((timeMs = times.after(timeMs) ?? NaN)).toISOString().slice(5, 16),
  );
}

describe('the due times of a schedule', () => {
  it('follow its time zone', () => {
    expect(next('0 3 * * *', 'Asia/Shanghai', '2027-01-01T00:00Z', 2)).toEqual(['01-01T19:00', '01-02T19:00']);
  });

  // Berlin skips 02:00 to 03:00 at 01:00 UTC on 28 March 2027, and repeats that hour from 01:00 UTC on 31 October.
  it.each([
    ['a skipped time at the end of the gap', '30 2 * * *', '03-27T12:00', ['03-28T01:00', '03-29T00:30']],
    ['a repeated time once', '30 2 * * *', '10-30T12:00', ['10-31T00:30', '11-01T01:30']],
    ['a repeated time of a list once', '30 2,14 * * *', '10-31T00:00', ['10-31T00:30', '10-31T13:30']],
    ['a repeated time once, seen from the second pass', '30 2 * * *', '10-31T01:10', ['11-01T01:30']],
    ['an interval evenly through the gap', '30 * * * *', '03-28T00:00', ['03-28T00:30', '03-28T01:30']],
    ['an interval through both passes', '30 * * * *', '10-31T00:00', ['10-31T00:30', '10-31T01:30', '10-31T02:30']],
  ])('have %s', (_rule, cron, after, expected) => {
    expect(next(cron, 'Europe/Berlin', `2027-${after}Z`, expected.length)).toEqual(expected);
  });

  // Nuuk skips 23:00 to midnight at 01:00 UTC on 28 March 2027.
  it.each([
    ['30 23 * * *', '2027-03-27T12:00Z', ['03-28T01:00', '03-29T00:30']],
    ['0 23 27 3 *', '2026-07-01T00:00Z', ['03-28T01:00']],
    ['30 * * * *', '2027-03-28T00:00Z', ['03-28T00:30', '03-28T01:30']],
  ])('of "%s" follow the same rules in a gap that ends on the next day', (cron, after, expected) => {
    expect(next(cron, 'America/Nuuk', after, expected.length)).toEqual(expected);
  });

  it.each([
    ['0 3 * * *', '2027-01-01T03:00:00Z', '2027-01-01T03:00:59Z', '2027-01-01T03:00:00Z'],
    ['0 3 * * *', '2027-01-01T03:00:00Z', '2027-01-01T20:00:00Z', '2027-01-01T03:00:00Z'],
    ['0 3 * * *', '2027-01-01T03:00:00Z', '2027-03-09T02:59:59Z', '2027-03-08T03:00:00Z'],
    ['* * * * * *', '2027-01-01T00:00:00Z', '2037-01-01T00:01:00Z', '2037-01-01T00:00:00Z'],
    ['* * 3 * * *', '2027-01-01T03:00:00Z', '2027-01-05T12:00:00Z', '2027-01-05T03:59:59Z'],
  ])('of "%s", due at %s, resume at %s with %s', (cron, due, now, first) => {
    expect(new DueTimes(cron, 'UTC').withoutMissed(Date.parse(due), Date.parse(now))).toBe(Date.parse(first));
  });

  it.each(['', '* * *', '61 * * * *', '*/0 * * * *', '@reboot', '2027-01-01T00:00:00', 'daily', 5])(
    'refuse the line %j',
    (cron) => expect(() => new DueTimes(cron, 'UTC')).toThrow(/^cron /),
  );

  it.each(['', 'Asia/Beijing', 'UTC+8', null])('refuse the zone %j', (zone) => {
    expect(() => new DueTimes('0 3 * * *', zone)).toThrow(/^timeZone /);
  });
});
