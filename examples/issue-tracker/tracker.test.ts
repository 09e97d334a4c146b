// Run with `npx tsx --test issue-tracker/tracker.test.ts`. The tests start a cluster of their own, and each test has its own tenants.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type RecordPage, SynodError } from 'synod';
import { startCluster } from 'synod/testing';
import { type Issue, type OldIssue, openModel, type User } from './model.js';
import { type Mail, Tracker } from './tracker.js';

const [ADA, BOB] = ['ada@example.org', 'bob@example.org'];
const OPEN = { status: 'open' } as const;

const cluster = await startCluster();
const synod = await connect({ endpoints: cluster.endpoints });

// The first version of the tracker had neither indexes nor rules, and has left an issue.
const OLD = {
  ...OPEN,
  tenant: 'old',
  number: 1,
  title: 'Slow',
  labels: ['web'],
  author: ADA,
  assignee: null,
  createdAt: new Date(0),
};
await (await synod.collection('tracker-tenants', { key: ['name'] })).insert({ name: 'old', lastNumber: 1 });
const firstUsers = await synod.collection('tracker-users', { key: ['tenant', 'email'] });
await firstUsers.insert({ tenant: 'old', email: ADA, token: randomUUID() });
const firstVersion = await synod.collection('tracker-issues', { key: ['tenant', 'number'] });
await firstVersion.insert({ ...OLD, urgent: true } satisfies OldIssue);

const model = await openModel(synod);
const tracker = new Tracker(synod, model);
after(() => synod.close().then(() => cluster.stop()));

const signUp = () => tracker.signUp(randomUUID(), ADA);
const open = (user: User, title: string, ...labels: string[]) => tracker.open(user, { title, labels, priority: 'low' });
const breaks = (reason: string, rule?: string) => (error: unknown) =>
  error instanceof SynodError && error.details.reason === reason && (rule === undefined || error.details.rule === rule);
const titles = ({ records }: RecordPage<Pick<Issue, 'title'>>) => records.map(({ title }) => title);

void test('a start migrates and indexes the issues of the first version', async () => {
  const found = model.issues.find({ tenant: 'old', status: 'open', labels: 'web' });
  assert.equal((await found.explain()).reads[0]?.index, 'byLabel');
  assert.deepEqual(await found.toArray(), [{ ...OLD, priority: 'high' }]);
});

void test('an address joins a tenant once, however it is written', async () => {
  const ada = await signUp();
  assert.deepEqual(await tracker.userOf(ada.token), ada);
  await assert.rejects(tracker.userOf(''), { status: 401 });
  await assert.rejects(tracker.invite(ada, ' ADA@example.org'), { kind: 'already-exists' });
  await assert.rejects(tracker.invite(ada, 'bob'), { kind: 'invalid-argument' });
  await assert.rejects(tracker.signUp(ada.tenant, BOB), { kind: 'already-exists' });
});

void test('concurrent issues get numbers without gaps, and each title once', async () => {
  const ada = await signUp();
  const results = await Promise.allSettled(['a', 'a', 'b', 'b', 'c', ''].map((title) => open(ada, title)));
  const numbers = results.flatMap((result) => (result.status === 'fulfilled' ? result.value.number : []));
  assert.deepEqual(
    numbers.sort((a, b) => a - b),
    [1, 2, 3],
  );
});

void test('a tenant neither sees nor changes the issues of another', async () => {
  const [one, other] = [await signUp(), await signUp()];
  await open(one, 'Slow');
  assert.deepEqual(titles(await tracker.list(other, OPEN)), []);
  await assert.rejects(tracker.change(other, 1, { status: 'closed' }), { kind: 'not-found' });
  assert.equal((await open(other, 'Slow')).number, 1);
});

void test('pages, filters and counts follow each change', async () => {
  const ada = await signUp();
  for (let n = 1; n <= 22; n++) await open(ada, String(n), 'bug', n % 10 === 0 ? 'web' : 'api');
  const last = await tracker.list(ada, OPEN, (await tracker.list(ada, OPEN)).cursor);
  assert.deepEqual([titles(last), last.cursor], [['2', '1'], undefined]);
  await tracker.change(ada, 9, { labels: ['web'], assignee: ADA });
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, label: 'web' })), ['20', '10', '9']);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, assignee: ADA })), ['9']);
  assert.equal(await tracker.closeAll(ada, 'web'), 3);
  assert.deepEqual(await tracker.counts(ada), { open: 19, closed: 3 });
  assert.deepEqual((await model.issues.check()).problems, []);
});

void test('filters combine, and totals count the matches of each assignee', async () => {
  const ada = await signUp();
  const first = await open(ada, 'Slow page', 'web');
  const second = await open(ada, 'Ugly page', 'web');
  await open(ada, 'Too slow', 'api');
  await open(ada, 'Wrong link', 'web');
  for (const number of [2, 3]) await tracker.change(ada, number, { assignee: ADA, priority: 'high' });
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, label: 'web', assignee: ADA })), ['Ugly page']);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, text: 'SLOW' })), ['Too slow', 'Slow page']);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, text: 'slow', priority: 'low' })), ['Slow page']);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, text: 'pagé sl' })), ['Slow page']);
  assert.deepEqual(await tracker.totals(ada, { ...OPEN, label: 'web' }), [
    { assignee: null, count: 2, oldest: first.createdAt },
    { assignee: ADA, count: 1, oldest: second.createdAt },
  ]);
});

void test('a search puts the best hit first, and a list can have only the issues that someone has voted for', async () => {
  const ada = await signUp();
  const bob = await tracker.invite(ada, BOB);
  for (const title of ['Slow page', 'The page of a long list is slow', 'Ugly page']) await open(ada, title);
  const best = await tracker.list(ada, { ...OPEN, text: 'slow page' });
  assert.deepEqual(titles(best), ['Slow page', 'The page of a long list is slow']);
  for (const number of [1, 3]) await tracker.vote(bob, number);
  await tracker.vote(ada, 2);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, voter: BOB })), ['Ugly page', 'Slow page']);
  assert.deepEqual(titles(await tracker.list(ada, { ...OPEN, voter: BOB, text: 'slow' })), ['Slow page']);
});

void test("a list has each issue's author without the token, and one vote for each voter", async () => {
  const ada = await signUp();
  const bob = await tracker.invite(ada, BOB, 'Bob');
  await open(ada, 'Slow');
  await open(bob, 'Ugly');
  for (const voter of [ada, bob, bob]) await tracker.vote(voter, 1);
  await assert.rejects(tracker.vote(await signUp(), 1), breaks('parent-missing', 'issue'));
  const { records } = await tracker.list(ada, OPEN);
  assert.deepEqual(
    records.map(({ author, votes }) => ({ author, votes })),
    [
      { author: { email: BOB, name: 'Bob' }, votes: 0 },
      { author: { email: ADA }, votes: 2 },
    ],
  );
});

void test('an issue takes its votes along, and keeps its author', async () => {
  const ada = await signUp();
  const { tenant } = ada;
  for (const title of ['Slow', 'Ugly']) await tracker.vote(ada, (await open(ada, title)).number);
  assert.equal(await tracker.remove(ada, 1), true);
  assert.deepEqual(await model.votes.find({ tenant }).toArray(), [{ tenant, issue: 2, voter: ADA }]);
  await assert.rejects(model.users.delete({ tenant, email: ADA }), breaks('record-referenced', 'author'));
});

void test('the rules hold for a script that lacks the model', async () => {
  const ada = await signUp();
  const issue = await open(ada, 'Slow');
  const tenants = await synod.collection('tracker-tenants');
  await assert.rejects(tenants.update({ name: ada.tenant }, { lastNumber: 'two' }), breaks('shape-mismatch'));
  await assert.rejects(tenants.increment({ name: ada.tenant }, { lastNumber: -2 }), breaks('check-failed', 'countsUp'));
  await assert.rejects((await synod.collection('tracker-issues')).put(issue), breaks('needs-raw'));
  const raw = await synod.collection('tracker-issues', undefined, { raw: true });
  await assert.rejects(raw.put({ ...issue, number: 0, title: 'Zero' }), breaks('check-failed', 'numbered'));
  await assert.rejects(raw.put({ ...issue, author: BOB }), breaks('parent-missing', 'author'));
});

void test('a live page gains a new issue, and loses a closed one', async ({ signal }) => {
  const ada = await signUp();
  const seen: string[][] = [];
  for await (const page of tracker.follow(ada, OPEN, { signal })) {
    seen.push(titles(page));
    if (seen.length === 1) await open(ada, 'Slow');
    else if (seen.length === 2) await tracker.change(ada, 1, { status: 'closed' });
    else break;
  }
  assert.deepEqual(seen, [[], ['Slow'], []]);
});

void test('only a change that commits sends a mail', async () => {
  const ada = await signUp();
  await tracker.invite(ada, BOB);
  for (const title of ['Slow', 'Ugly']) await open(ada, title);
  await assert.rejects(tracker.change(ada, 1, { assignee: BOB, title: 'Ugly' }), { kind: 'already-exists' });
  await assert.rejects(tracker.change(ada, 1, { assignee: 'cy@example.org' }), breaks('parent-missing', 'assignee'));
  await tracker.change(ada, 2, { assignee: BOB });
  const mails = (await synod.queues.peek('tracker-mail', { limit: 100 })).map(({ data }) => data as Mail);
  assert.deepEqual(
    mails.filter(({ text }) => text.includes('changed')),
    [{ to: BOB, text: `${ADA} changed #2: Ugly (open)` }],
  );
});

void test('the nightly report counts issues, and lists the most wanted ones', async () => {
  const ada = await signUp();
  const bob = await tracker.invite(ada, BOB);
  for (const title of ['A', 'B', 'C', 'D', 'E']) await open(ada, title);
  for (const [user, number] of [
    [ada, 4],
    [bob, 4],
    [bob, 2],
    [bob, 5],
  ] as const)
    await tracker.vote(user, number);
  await tracker.change(ada, 5, { status: 'closed' });
  await tracker.scheduleReports();
  await synod.queues.trigger('tracker-report');
  let report;
  while ((report = await tracker.latestReport(ada)) === undefined) await sleep(100);
  const wanted = [
    { number: 4, title: 'D', votes: 2 },
    { number: 2, title: 'B', votes: 1 },
    { number: 1, title: 'A', votes: 0 },
  ];
  assert.deepEqual(report, { tenant: ada.tenant, time: report.time, open: 4, opened: 5, wanted });
  assert.ok(report.time instanceof Date);
});
