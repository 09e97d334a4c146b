// Better Auth's plugins for organizations and API keys at real sizes, under vitest.
import { apiKey } from '@better-auth/api-key';
import { betterAuth } from 'better-auth';
import { organization } from 'better-auth/plugins';
import { connectLazily } from 'synod';
import { synodAdapter } from 'synod/better-auth';
import { afterAll, expect, it } from 'vitest';

const [TEAMS, MEMBERS] = [300, 3_000];
const synod = connectLazily();
afterAll(() => synod.close());

async function signedUp(connection, prefix, plugin) {
  const auth = betterAuth({
    baseURL: 'http://127.0.0.1',
    secret: 'a secret of a test, which has enough characters',
    telemetry: { enabled: false },
    logger: { disabled: true },
    database: synodAdapter(connection, { prefix }),
    emailAndPassword: { enabled: true },
    advanced: { database: { defaultFindManyLimit: TEAMS + 1 } },
    plugins: [plugin],
  });
  const body = { name: 'Ada', email: 'ada@example.test', password: 'a long password' };
  const { headers, response } = await auth.api.signUpEmail({ body, returnHeaders: true });
  return { auth, user: response.user, headers: { cookie: headers.getSetCookie()[0].split(';')[0] } };
}

it('an organization with hundreds of teams and thousands of members loses a member, and is deleted', async () => {
  const { auth, headers } = await signedUp(synod, 'school.', organization({ teams: { enabled: true }, membershipLimit: 2 * MEMBERS }));
  const { id: organizationId } = await auth.api.createOrganization({ headers, body: { name: 'School', slug: 'school' } });
  const [users, members, teams, seats] = ['user', 'member', 'team', 'teamMember'].map((model) => synod.lazyCollection(`school.${model}`));
  const fill = async (collection, count, recordOf) => {
    for (let first = 0; first < count; first += TEAMS)
      await collection.insertMany(Array.from({ length: TEAMS }, (_, at) => ({ ...recordOf(first + at), createdAt: new Date(0) })));
  };
  await fill(users, MEMBERS, (at) => ({ id: `u${at}`, name: '', email: `${at}@example.test` }));
  await fill(members, MEMBERS, (at) => ({ id: `m${at}`, organizationId, userId: `u${at}`, role: 'member' }));
  await fill(teams, TEAMS, (at) => ({ id: `t${at}`, organizationId, name: '', memberCount: 10 }));
  // The first user is in every team.
  await fill(seats, MEMBERS, (at) => ({ id: `s${at}`, teamId: `t${at % TEAMS}`, userId: at < TEAMS ? 'u0' : `u${at}` }));

  const lookups = [members.find({ userId: 'u1', organizationId }), seats.find({ userId: 'u0', teamId: 't1' })];
  const plans = await Promise.all(lookups.map((query) => query.explain()));
  expect(plans.map(({ reads }) => reads[0].index)).toEqual(['by_organizationId_userId', 'by_teamId_userId']);
  await auth.api.removeMember({ headers, body: { memberIdOrEmail: 'm0', organizationId } });
  expect([await seats.find({ userId: 'u0' }).count(), await teams.find({ memberCount: 9 }, { scan: true }).count()]).toEqual([0, TEAMS]);
  await auth.api.deleteOrganization({ headers, body: { organizationId } });
  expect(await Promise.all([members, teams, seats].map((collection) => collection.find({}).count()))).toEqual([0, 0, 0]);
});

it('a busy key admits exactly its limit, and a failure of the store is no invalid key', async () => {
  const own = connectLazily();
  const { auth, user } = await signedUp(own, 'keys.', apiKey({ rateLimit: { timeWindow: 3_600_000, maxRequests: 150 } }));
  const { key } = await auth.api.createApiKey({ body: { userId: user.id } });
  const verdictOf = async (given) => (await auth.api.verifyApiKey({ body: { key: given } })).error?.code ?? 'valid';
  const verdicts = await Promise.all(Array.from({ length: 200 }, () => verdictOf(key)));
  expect(verdicts.sort()).toEqual([...Array(50).fill('RATE_LIMITED'), ...Array(150).fill('valid')]);
  expect(await verdictOf('unknown')).toBe('INVALID_API_KEY');
  await own.close();
  expect(await verdictOf(key)).toBe('STORE_FAILED');
});
