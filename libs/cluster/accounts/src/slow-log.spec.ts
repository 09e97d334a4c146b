import { silentLog } from '@synod/runtime';
import { Account } from './account';
import { SlowLog } from './slow-log';

const FACTS = {
  durationMs: 200,
  cpuMs: 9,
  rowsExamined: 7,
  rowsReturned: 0,
  plan: 'all',
  advice: '',
  client: 'c',
  outcome: 'ok',
};
const of = (user: string, shape = 'count') =>
  new Account({ user, application: '', namespace: '', kind: 'keys', name: 'cart/', shape });

function aLog() {
  const time = { us: 0 };
  const info = jest.fn();
  const clock = { monotonicUs: () => time.us, wallMs: () => time.us / 1_000 };
  return { time, info, slow: new SlowLog({ clock, log: { ...silentLog, info } }) };
}

it('a flood of one user leaves room for the lines of another, and is not described in vain', () => {
  const { slow, info } = aLog();
  const facts = jest.fn(() => FACTS);
  for (let at = 0; at < 1_000; at++) slow.noteQuery(of('ann'), facts);
  expect(facts).toHaveBeenCalledTimes(5);
  for (let at = 0; at < 1_000; at++) slow.noteQuery(of('ann', `find ${at}`), facts);
  slow.noteQuery(of('bob'), facts);
  expect([slow.since(0, 'ann').length, slow.since(0, 'bob').length]).toEqual([30, 1]);
  for (let at = 0; at < 1_000; at++) slow.noteQuery(of(`user ${at}`), facts);
  expect(info).toHaveBeenCalledTimes(60);
});

it('the log keeps the newest 200 queries', () => {
  const { slow, time } = aLog();
  for (let minute = 0; minute < 300; minute++, time.us += 60_000_000) slow.noteQuery(of('ann'), () => FACTS);
  expect(slow.since(0)).toHaveLength(200);
  expect(slow.since(299 * 60_000_000)).toMatchObject([{ atMs: 299 * 60_000 }]);
});

it('conflicts get one line a minute for each caller and subject', () => {
  const { slow, info, time } = aLog();
  for (const shape of ['commit', 'lock', 'commit']) slow.noteConflicts(of('ann', shape), 'c');
  expect(info.mock.calls).toEqual([['repeated conflicts', { user: 'ann', prefix: 'cart/', client: 'c' }]]);
  time.us += 60_000_000;
  slow.noteConflicts(of('ann'), 'c');
  expect(info).toHaveBeenCalledTimes(2);
});
