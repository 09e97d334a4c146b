import { type Account, type Labels } from './account';
import { ACCOUNTS_MAX, Ledger } from './ledger';
import { topRows } from './top';

const SECOND = 1_000_000;
const ANN: Labels = {
  user: 'ann',
  application: 'shop',
  namespace: '',
  kind: 'collection',
  name: 'orders',
  shape: 'get',
};

function charge(ledger: Ledger, seconds: number, labels: Partial<Labels>, figures: Partial<Account> = {}) {
  ledger.advance(seconds * SECOND);
  const account = ledger.accountOf({ ...ANN, ...labels });
  account.calls++;
  account.cpuUs += figures.cpuUs ?? 1;
  account.conflicts += figures.conflicts ?? 0;
}

const callsOf = (accounts: readonly Account[]) => accounts.reduce((sum, { calls }) => sum + calls, 0);

it.each([
  ['minute', 60, 70],
  ['hour', 3_600, 3_900],
] as const)('the last %s holds exactly the calls of the time that it covers', (window, least, most) => {
  const ledger = new Ledger(0);
  for (let seconds = 0; seconds < 8_000; seconds++) {
    charge(ledger, seconds, {});
    if (seconds % 97 !== 0) continue;
    const { accounts, coveredUs } = ledger.report(window, seconds * SECOND);
    expect(callsOf(accounts)).toBe(coveredUs / SECOND + 1);
    expect(coveredUs / SECOND).toBeGreaterThanOrEqual(Math.min(seconds, least));
    expect(coveredUs / SECOND).toBeLessThan(most);
  }
});

it('work leaves the windows of a node that has had no request since', () => {
  const ledger = new Ledger(0);
  charge(ledger, 5, {});
  expect(callsOf(ledger.report('minute', 70 * SECOND).accounts)).toBe(0);
  expect(callsOf(ledger.report('hour', 70 * SECOND).accounts)).toBe(1);
  expect(callsOf(ledger.report('hour', 3_900 * SECOND).accounts)).toBe(0);
});

it('small accounts fold into others, and the large ones and all totals stay', () => {
  const ledger = new Ledger(0);
  for (let at = 0; at < 10_000; at++) {
    const seconds = at / 200;
    charge(ledger, seconds, { user: `user ${at}` });
    charge(ledger, seconds, { user: 'many shapes', shape: `find ${at}` });
    if (at === 7_000) charge(ledger, seconds, { shape: 'scan' }, { cpuUs: 50_000 });
    if (at === 3_000) charge(ledger, seconds, { shape: 'commit' }, { conflicts: 3 });
  }
  const { accounts } = ledger.report('hour', 50 * SECOND);
  expect(accounts.length).toBeLessThanOrEqual(ACCOUNTS_MAX);
  expect(callsOf(accounts)).toBe(20_002);
  expect(topRows(accounts, { by: ['user'], limit: 2 })).toMatchObject([
    { user: 'ann', calls: 2 },
    { user: 'many shapes', calls: 10_000 },
    { user: null, calls: 10_000 },
  ]);
  expect(topRows(accounts, { by: ['shape'] })[0]).toMatchObject({ shape: 'scan', cpuMs: 50 });
  expect(topRows(accounts, { by: ['shape'], sort: 'conflicts' })[0]).toMatchObject({ shape: 'commit', conflicts: 3 });
});

it('a ledger holds no more after three hours of ever new names than its periods allow', () => {
  const ledger = new Ledger(0);
  for (let at = 0; at < 30_000; at++) charge(ledger, at * 0.36, { user: `u${at}`, shape: 'x'.repeat(2_000) });
  const held = JSON.stringify(ledger);
  expect(held.split('"cpuUs"').length).toBeLessThan(20 * 512);
  expect(held).not.toContain('x'.repeat(301));
});

it('the report for one user has nothing of the others', () => {
  const ledger = new Ledger(0);
  for (let at = 0; at < 3_000; at++) charge(ledger, 1, { user: `user ${at}` });
  charge(ledger, 2, {});
  expect(ledger.report('minute', 3 * SECOND, 'ann').accounts).toMatchObject([{ labels: ANN, calls: 1 }]);
});
