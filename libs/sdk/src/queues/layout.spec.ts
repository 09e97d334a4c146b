import { escapeName, KEY_BYTES_MAX, unescapeName } from '@synod/messages';
import { decodePlace, decodeRow, encodePlace, encodeRow, groupTag, QueueKeys } from '@synod/queues';
import { decodeSchedule, encodeSchedule } from './scheduler';

const decode = (value: string | Buffer) => decodeRow({ value: value.toString(), bytes: Buffer.from(value) });

// Stores hold these keys and values, so the samples never change.
describe('format 1 of queues', () => {
  it('has these keys', () => {
    const keys = new QueueKeys('a/b');
    const all = [keys.about, keys.dueAt(5, 'u{t}'), keys.heldAt('{', 2), keys.deadAt(7, 'u{t}'), keys.group('g')];
    expect(
      [...all, keys.data('u{t}'), keys.id('i d'), keys.schedule('s')].join(' ').replaceAll('synod/queues/a%2Fb/', ''),
    ).toBe(
      'about due/000000000000005/u{t} held/{g%7B}/000000000000002 dead/000000000000007/u{t} groups/{gg} data/u{t} ids/{ii%20d} schedules/s',
    );
  });

  it('has this message', () => {
    const sample =
      '{"format":1,"id":"i","name":"u{gg}","enqueuedAtMs":5,"attempts":2,"group":"g","turn":3,"error":"e\\n","lapsed":true,"lease":{"token":"t","ms":1000}}\n{"to":"ada"}';
    const row = decode(sample);
    expect(row).toMatchObject({
      id: 'i',
      name: 'u{gg}',
      enqueuedAtMs: 5,
      attempts: 2,
      group: 'g',
      turn: 3,
      lapsed: true,
    });
    expect(row).toMatchObject({ error: 'e\n', lease: { token: 't', ms: 1_000 }, data: '{"to":"ada"}' });
    expect(encodeRow(row!)).toBe(sample);
  });

  it('has this message with options of its own, which seems leased for ever to a worker that does not know them', () => {
    const start = '{"format":1,"id":"i","name":"n","enqueuedAtMs":5,"attempts":1,"attemptsMax":9,"backoffMs":0';
    const reserved = `${start},"lease":{"token":"reserved","ms":1000000000000000}`;
    const [waiting, running] = [`${reserved}}\n1`, `${reserved},"ownLease":{"token":"t","ms":1000}}\n1`];
    expect(decode(waiting)).toMatchObject({ attemptsMax: 9, backoffMs: 0, lease: undefined });
    expect(encodeRow({ ...decode(waiting)!, lease: { token: 't', ms: 1_000 } })).toBe(running);
    expect(decode(running)?.lease).toEqual({ token: 't', ms: 1_000 });
    expect(encodeRow({ ...decode(running)!, lease: undefined })).toBe(waiting);
  });

  it('has this row in the index of ids', () => {
    const sample = '{"format":1,"name":"u{ia}","key":"due/000000000000005/u{ia}","older":0}';
    expect(new QueueKeys('q').place('a')).toBe('synod/queues/q/places/{ia}');
    expect(encodePlace(decodePlace(sample)!)).toBe(sample);
  });

  it('has this schedule that skips runs, whose cron line stops a process that does not know the option', () => {
    const sample =
      '{"format":1,"name":"n","cron":"upgrade synod in this process to run a schedule with the option overlap","timeZone":"UTC","missed":"all","overlap":"skip","data":"null","nextAtMs":9,"lastId":"l","ownCron":"@daily"}';
    expect(decodeSchedule(sample)).toMatchObject({ cron: '@daily', overlap: 'skip', lastId: 'l' });
    expect(encodeSchedule(decodeSchedule(sample)!)).toBe(sample);
  });

  it('has this schedule', () => {
    const sample = '{"format":1,"name":"n","cron":"@daily","timeZone":"UTC","missed":"all","data":"null","nextAtMs":9}';
    expect(decodeSchedule(sample)).toMatchObject({
      name: 'n',
      cron: '@daily',
      missed: 'all',
      data: 'null',
      nextAtMs: 9,
    });
  });
});

it.each([
  'hello',
  'null',
  '{"format":2,"id":"i","name":"n","attempts":0}',
  '{"format":1,"id":"i","name":"n","attempts":0,"lease":null}',
  Buffer.from('{"format":1,"id":"i","name":"n","attempts":0}\n"\xff"', 'latin1'),
])('a foreign value is no message (%#)', (value) => expect(decode(value)).toBeUndefined());

it('an escaped name has no separator and no hash tag, and the longest names fit into a key', () => {
  const name = `${String.fromCharCode(...Array(256).keys())}%2F邮件`;
  expect(escapeName(name)).not.toMatch(/[/{}\0\n]/);
  expect(unescapeName(escapeName(name))).toBe(name);
  const longest = new QueueKeys('/'.repeat(100)).deadAt(0, 'u'.repeat(21) + groupTag('/'.repeat(200)));
  expect(longest.length).toBeLessThanOrEqual(KEY_BYTES_MAX);
});
