import { Account, type Labels } from '@synod/accounts';
import { OVERLOAD_BEGINS } from '@synod/runtime';
import { callerFactsOf } from './caller-facts';
import { diagnose } from './diagnosis';
import type { NodeFacts } from './facts';
import { parseSamples } from './samples';

const SAM: Labels = {
  user: 'sam',
  application: 'reports',
  namespace: 'shop',
  kind: 'collection',
  name: 'orders',
  shape: 'count where coupon = ? using key',
};
const SCANS = { calls: 200, cpuUs: 9e6, rowsExamined: 6e6, rowsReturned: 200, advice: 'declare the index byCoupon' };
const SLOW_SYNCS = parseSamples('synod_wal_sync_seconds_bucket{le="0.1"} 50\nsynod_wal_sync_seconds_count 100');

const anAccount = (figures: Partial<Account>, labels: Partial<Labels> = {}): Account =>
  Object.assign(new Account({ ...SAM, ...labels }), figures);
const gets = (cpuUs: number): Account =>
  anAccount({ calls: 1e6, cpuUs, rowsExamined: 1e6, rowsReturned: 1e6 }, { user: 'hal', shape: 'get' });

/** Returns the text of each finding by its rule. */
function found(accounts: Account[], node: Partial<NodeFacts> = {}): Record<string, string> {
  const findings = diagnose({
    nowMs: 0,
    coordination: { state: 'failed', reason: '' },
    nodes: [{ service: 'storage-shard', nodeId: 'a', ...node }],
    callers: callerFactsOf(accounts),
    certificates: [],
    gaps: [],
  }).filter(({ rule }) => rule !== 'unreadable');
  return Object.fromEntries(findings.map(({ rule, what, advice }) => [rule, `${what} ${advice}`]));
}

it('the doctor names the caller, the shape and the index of a costly query', () => {
  expect(found([gets(1e6), anAccount(SCANS)])['costly-query']).toMatch(
    /user "sam" \(application "reports"\) took 90 %.*coupon = \?.*collection "orders" in namespace shop.*byCoupon/,
  );
});

it.each([
  ['one busy application', [gets(50e6)]],
  ['a short scan in a quiet cluster', [anAccount({ ...SCANS, cpuUs: 1e6 })]],
  ['a scan that is a small part of the work', [gets(90e6), anAccount(SCANS)]],
  ['an export', [anAccount({ ...SCANS, rowsReturned: 6e6 })]],
  ['lookups that find nothing', [anAccount({ ...SCANS, calls: 6e6, rowsReturned: 0 })]],
  ['rare conflicts', [anAccount({ calls: 10_000, conflicts: 500 })]],
  ['few conflicts', [anAccount({ calls: 20, conflicts: 10 })]],
])('the doctor is quiet about %s', (_, accounts) => {
  expect(found(accounts)).toEqual({});
});

it('the doctor advises a faster disk only if no caller dominates', () => {
  expect(found([gets(1e5)], { metrics: SLOW_SYNCS })['slow-syncs']).toContain('faster disk');
  expect(found([anAccount(SCANS)], { metrics: SLOW_SYNCS })['slow-syncs']).toMatch(/^(?!.*faster).*"sam".*byCoupon/);
});

it('an overload names the refused user and the busiest one', () => {
  const fields = { request: 'Storage/get', client: 'm:1', user: 'hal' };
  const log = [{ timeMs: 0, level: 'warn', message: OVERLOAD_BEGINS, fields }];
  const { overloaded } = found([anAccount(SCANS)], { metrics: parseSamples('synod_overloaded 1'), log });
  expect(overloaded).toMatch(/from user "hal" at m:1\. The calls of user "sam"/);
});

it('the conflicts of several users add up', () => {
  const accounts = [anAccount({ calls: 99, conflicts: 20 }), anAccount({ calls: 99, conflicts: 40 }, { user: 'cora' })];
  expect(found(accounts)['contention']).toMatch(/collection "orders".*60 conflicts in 198 calls.*"cora"/);
});

it('no fact has a part of a key', () => {
  const accounts = [anAccount({ calls: 99, conflicts: 99 }, { kind: 'keys', name: 'ada@example.org/' })];
  expect(found(accounts)['contention']).toContain('keys of kv in namespace shop');
  expect(JSON.stringify(callerFactsOf(accounts))).not.toContain('ada@');
});

it('a quota is reported from four fifths on', () => {
  const quotas = [100, 80, 79].map((usedBytes) => ({ namespace: `n${usedBytes}`, usedBytes, limitBytes: 100 }));
  const findings = diagnose({
    nowMs: 0,
    coordination: { state: 'no-majority' },
    nodes: [],
    quotas,
    certificates: [],
    gaps: [],
  });
  expect(findings.filter(({ rule }) => rule.startsWith('namespace-'))).toMatchObject([
    { rule: 'namespace-full', advice: expect.stringContaining('namespace quota n100') as unknown },
    { rule: 'namespace-nearly-full', what: expect.stringContaining('n80') as unknown },
  ]);
});
