import { Account, type ClusterReport, type Labels } from '@synod/accounts';
import { topText } from './top-text';
import { topView } from './top-view';

const SCAN: Labels = {
  user: 'sam',
  application: '',
  namespace: '',
  kind: 'collection',
  name: 'orders',
  shape: 'count using key',
};
const account = (labels: Partial<Labels>, figures: Partial<Account> = {}) =>
  Object.assign(new Account({ ...SCAN, ...labels }), { calls: 1, cpuUs: 1_000 }, figures);
const viewOf = (report: Partial<ClusterReport>) =>
  topView(
    { accounts: [], slowQueries: [], coveredMs: 61_400, ownOnly: false, missing: [], ...report },
    { by: ['user', 'application', 'shape'], limit: 1 },
  );

it('the table has no column that is empty in all rows, and one row for the rest', () => {
  const accounts = [account({}, { cpuUs: 2_500_000 }), account({ user: 'a' }), account({ user: 'b' })];
  expect(topText(viewOf({ accounts }), 'rows').split('\n').slice(-4, -1)).toEqual([
    expect.stringMatching(/^CPU .* REFUSED +USER +DATA +SHAPE$/),
    expect.stringMatching(/^2.5s .* sam +collection orders +count using key$/),
    expect.stringMatching(/^2.0ms .* \(others\) +\(others\) +\(others\)$/),
  ]);
});

it('a row with failed calls is named above the table', () => {
  expect(topText(viewOf({ accounts: [account({}, { calls: 5, failures: 4 })] }), 'rows')).toContain(
    '4 of 5 calls failed: user sam, collection orders, count using key\n',
  );
});

it('a narrow terminal loses neither names nor figures', () => {
  const lines = topText(viewOf({ accounts: [account({})] }), 'rows', 90).split('\n');
  expect(lines.filter(({ length }) => length > 90)).toEqual([]);
  expect(lines.slice(-3, -1)).toEqual([
    'sam   collection orders  count using key',
    expect.stringMatching(/^ {2}1.0ms /),
  ]);
});

it.each(['rows', 'slow queries'] as const)('names cannot control a terminal, or forge a line of the %s', (part) => {
  const evil = '\u001b[2J\nforged';
  const labels = { ...SCAN, user: evil, application: evil, name: evil, shape: evil };
  const figures = { atMs: 0, durationMs: 1, cpuMs: 1, rowsExamined: 1, rowsReturned: 1 };
  const slow = { labels, ...figures, plan: evil, advice: evil, client: 'c', outcome: 'ok', node: 'n' };
  const text = topText(viewOf({ accounts: [account(labels, { advice: evil })], slowQueries: [slow] }), part);
  expect(text).toContain('\\x1b[2J\\x0aforged');
  expect(text).not.toContain('\u001b');
  expect(text).not.toContain('\nforged');
});

it('the text says what it lacks', () => {
  expect(topText(viewOf({ ownOnly: true, missing: [{ node: 's2', reason: 'it does not run' }] }), 'rows')).toMatch(
    /^The last 1m1s .* Only your own calls .*\nThe work of s2 is missing: it does not run\n\nNo calls.\n$/,
  );
});
