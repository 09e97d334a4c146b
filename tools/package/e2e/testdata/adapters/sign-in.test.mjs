// Real requests of Better Auth, under vitest.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { scim } from '@better-auth/scim';
import { runSCIMLifecycle } from '@better-auth/test-utils/scim';
import { betterAuth } from 'better-auth';
import { toNodeHandler } from 'better-auth/node';
import { emailOTP, organization } from 'better-auth/plugins';
import { connect } from 'synod';
import { synodAdapter } from 'synod/better-auth';
import { afterAll, expect, it } from 'vitest';

const synod = await connect();
afterAll(() => synod.close());
const password = 'a long password';

function authOf(connection, prefix, options) {
  return betterAuth({
    baseURL: 'http://127.0.0.1',
    secret: 'a secret of a test, which has enough characters',
    telemetry: { enabled: false },
    logger: { disabled: true },
    database: synodAdapter(connection, { prefix }),
    emailAndPassword: { enabled: true },
    ...options,
  });
}

/** Returns a connection that records each query, also those of transactions. */
function recording(queries) {
  const recorded = (collection, records) => ({
    ...records,
    in: (tx) => recorded(collection, collection.in(tx)),
    find(...parts) {
      queries.push({ name: collection.name, query: collection.find(...parts) });
      return records.find(...parts);
    },
  });
  const open = async (...parts) => {
    const collection = await synod.collection(...parts);
    return recorded(collection, collection);
  };
  return { transaction: synod.transaction, collection: open };
}

/** Returns the collections that one of the queries reads whole. */
async function scanned(queries) {
  const plans = await Promise.all(queries.map(({ query }) => query.explain()));
  const scans = queries.filter((_, at) => plans[at].reads.some(({ ranges, rangeCount }) => rangeCount > 0 && ranges.length === 0));
  return [...new Set(scans.map(({ name }) => name))];
}

async function fill(name, count, recordOf) {
  const collection = await synod.collection(name);
  for (let first = 0; first < count; first += 1_000)
    await collection.insertMany(Array.from({ length: 1_000 }, (_, at) => recordOf(first + at)));
  return collection;
}

it('a sign-in among 100,000 users and 10,000 expired verifications scans nothing', async () => {
  const [queries, codes] = [[], []];
  const plugins = [emailOTP({ sendVerificationOTP: async ({ otp }) => void codes.push(otp) })];
  const auth = authOf(recording(queries), 'large.', { plugins, rateLimit: { enabled: true, storage: 'database' } });
  const email = 'ada@example.test';
  await auth.api.signUpEmail({ body: { name: 'Ada', email, password } });
  const times = { createdAt: new Date(0), updatedAt: new Date(0) };
  await fill('large.user', 100_000, (id) => ({ id: `u${id}`, name: '', email: `${id}@example.test`, ...times }));
  await fill('large.account', 100_000, (id) => ({ id: `a${id}`, userId: `u${id}`, providerId: 'git', accountId: `${id}`, ...times }));
  const verifications = await fill('large.verification', 10_000, (id) => ({ id: `v${id}`, identifier: `${id}`, value: '', expiresAt: new Date(id), ...times }));

  const post = (path, body) =>
    auth.handler(
      new Request(`http://127.0.0.1/api/auth/${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-forwarded-for': '127.0.0.1' },
        body: JSON.stringify(body),
      }),
    );
  const signedIn = await post('sign-in/email', { email, password });
  const headers = { cookie: signedIn.headers.getSetCookie()[0].split(';')[0] };
  expect(await auth.api.getSession({ headers })).toMatchObject({ user: { email } });
  await post('email-otp/send-verification-otp', { email, type: 'sign-in' });
  expect((await post('sign-in/email-otp', { email, otp: codes[0] })).status).toBe(200);
  const { internalAdapter, adapter } = await auth.$context;
  const where = [{ field: 'accountId', value: '77' }, { field: 'providerId', value: 'git' }];
  expect(await adapter.findOne({ model: 'account', where, join: { user: true } })).toMatchObject({ user: { id: 'u77' } });
  // The callback of a social sign-in looks up its state in this way, and so deletes the expired verifications.
  await Promise.all(['a', 'b', 'c'].map((state) => internalAdapter.findVerificationValue(state)));
  expect(await verifications.find({}).count()).toBe(0);
  expect(await scanned(queries)).toEqual([]);

  // The search of an administrator has no index, and still works.
  const search = [{ field: 'email', operator: 'ends_with', value: '99999@example.test' }];
  expect(await adapter.findMany({ model: 'user', where: search })).toMatchObject([{ id: 'u99999' }]);
  expect(await scanned(queries)).toEqual(['large.user']);
  const sortBy = { field: 'email', direction: 'desc' };
  expect(await adapter.findMany({ model: 'user', sortBy, offset: 25_000, limit: 2 })).toHaveLength(2);
});

it('of concurrent sign-ups with one address, one succeeds and sends one mail', async () => {
  const mails = [];
  const emailVerification = { sendOnSignUp: true, sendVerificationEmail: async ({ user }) => void mails.push(user.id) };
  const instances = [1, 2, 3, 4].map(() => authOf(synod, 'race.', { emailVerification }));
  const body = { name: 'Ada', email: 'ada@example.test', password };
  const answers = await Promise.all(instances.map((auth) => auth.api.signUpEmail({ body, asResponse: true })));
  expect(answers.map(({ status }) => status).sort()).toEqual([200, 422, 422, 422]);
  const accounts = await (await synod.collection('race.account')).find({}).toArray();
  expect(accounts.map(({ userId }) => userId)).toEqual(mails);
  expect(mails).toHaveLength(1);
});

it('a deleted user leaves no row of a plugin behind', async () => {
  const auth = authOf(synod, 'teams.', { plugins: [organization()], user: { deleteUser: { enabled: true } } });
  const body = { name: 'Ada', email: 'ada@example.test', password };
  const answer = await auth.api.signUpEmail({ body, asResponse: true });
  const headers = { cookie: answer.headers.getSetCookie()[0].split(';')[0] };
  await auth.api.createOrganization({ headers, body: { name: 'Acme', slug: 'acme', metadata: { plan: 'free' } } });
  const { adapter } = await auth.$context;
  const counts = () => Promise.all(['user', 'session', 'member'].map((model) => adapter.count({ model })));
  expect(await counts()).toEqual([1, 1, 1]);
  await auth.api.deleteUser({ headers, body: { password } });
  expect(await counts()).toEqual([0, 0, 0]);
});

it('the SCIM lifecycle of @better-auth/test-utils passes, with the rollback of a failed change', async ({ onTestFinished }) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const [baseURL, token] = [`http://127.0.0.1:${server.address().port}`, 'a-token-of-a-test-with-enough-characters'];
  let fails = false;
  const projection = {
    reconcileUser() {
      if (fails) throw new Error('the projection fails');
    },
  };
  const plugins = [scim({ connections: [{ id: 'staff', credentials: [{ type: 'bearer', id: 'first', token }] }], projection })];
  server.on('request', toNodeHandler(authOf(synod, 'scim.', { baseURL, plugins })));
  const projectionFailure = { enable: () => (fails = true), disable: () => (fails = false) };
  await runSCIMLifecycle({ baseURL, token, testId: 'one', projectionFailure });
});

it('a session that races with the deletion of its user does not outlive it', async () => {
  const { internalAdapter, adapter } = await authOf(synod, 'orphans.').$context;
  for (let round = 0; round < 10; round++) {
    const now = { createdAt: new Date(), updatedAt: new Date() };
    const data = { name: 'Ada', email: `ada${round}@example.test`, emailVerified: false, ...now };
    const { id } = await adapter.create({ model: 'user', data });
    const signIn = () => internalAdapter.createSession(id);
    await signIn();
    const racing = Promise.allSettled([signIn(), signIn()]);
    await adapter.delete({ model: 'user', where: [{ field: 'id', value: id }] });
    await racing;
    await expect(signIn()).rejects.toMatchObject({ details: { reason: 'parent-missing' } });
    expect(await adapter.count({ model: 'session' })).toBe(0);
  }
});
