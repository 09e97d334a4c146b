import { etcdPages } from './etcd-pages';
import type { CheckedMember } from './health-checks';

const HEALTHY: CheckedMember = {
  hasLeader: true,
  isLearner: false,
  alarms: [],
  readLocally: () => Promise.resolve(),
  readBarrier: () => Promise.resolve(),
};
const never = (): Promise<void> => new Promise(() => undefined);
const PROBES = ['/livez', '/health?serializable=true', '/health', '/readyz'];

async function get(url: string, member: CheckedMember | undefined, obstacle?: string) {
  const [path = '', query] = url.split('?');
  const peer = { address: 'probe', encrypted: false };
  const page = etcdPages({ member: () => member, obstacle: () => obstacle })[path];
  const answer = await page?.({ method: 'GET', path, peer, query: new URLSearchParams(query) });
  return { status: answer?.status, body: answer?.body };
}

it.each<[string, CheckedMember | undefined, string | undefined, number[]]>([
  ['is healthy', HEALTHY, undefined, [200, 200, 200, 200]],
  ['waits for the initial members', undefined, 'waiting', [200, 200, 503, 503]],
  ['has no quorum', { ...HEALTHY, hasLeader: false, readBarrier: never }, 'no majority', [200, 200, 503, 503]],
  [
    'fails a barrier',
    { ...HEALTHY, readBarrier: () => Promise.reject(new Error('x')) },
    undefined,
    [200, 200, 503, 503],
  ],
  [
    'cannot read its store',
    { ...HEALTHY, readLocally: () => Promise.reject(new Error('x')) },
    undefined,
    [503, 503, 200, 503],
  ],
  ['has no space', { ...HEALTHY, alarms: ['NOSPACE'] }, undefined, [200, 503, 503, 200]],
  ['knows of corruption', { ...HEALTHY, alarms: ['CORRUPT'] }, undefined, [200, 503, 503, 503]],
  ['is a learner', { ...HEALTHY, isLearner: true }, undefined, [200, 200, 200, 503]],
])(`a member that %s answers ${PROBES.join(', ')}`, async (_, member, obstacle, statuses) => {
  const answers = await Promise.all(PROBES.map((url) => get(url, member, obstacle)));
  expect(answers.map(({ status }) => status)).toEqual(statuses);
});

it('/readyz lists its checks if one fails, or with ?verbose', async () => {
  const learner = { ...HEALTHY, isLearner: true };
  const passed = '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n';
  expect(await get('/readyz', HEALTHY)).toEqual({ status: 200, body: 'ok\n' });
  expect((await get('/readyz', learner)).body).toBe(`${passed}[-]non_learner failed: not supported for learner\n\n`);
  expect(await get('/readyz?verbose&exclude=non_learner&exclude=unknown', learner)).toEqual({
    status: 200,
    body: `${passed}ok\n`,
  });
  expect((await get('/readyz/linearizable_read', learner)).status).toBe(200);
  expect((await get('/readyz/non_learner?exclude=non_learner', learner)).status).toBe(503);
});

it('a starting member is not ready, even without the check that needs a quorum', async () => {
  const { status, body } = await get('/readyz?exclude=linearizable_read', undefined, 'waiting for all initial members');
  expect(status).toBe(503);
  expect(body).toContain('[-]serializable_read failed: waiting for all initial members\n');
});

it.each([
  ['/health', 1_000, '{"health":"false","reason":"RANGE ERROR:no answer within 1 s"}\n'],
  ['/readyz/linearizable_read', 4_000, '[-]linearizable_read failed: no answer within 4 s\n\n'],
])('%s fails if a read takes %i ms', async (url, ms, body) => {
  jest.useFakeTimers();
  try {
    const answer = get(url, { ...HEALTHY, readBarrier: never });
    await jest.advanceTimersByTimeAsync(ms);
    expect(await answer).toEqual({ status: 503, body });
  } finally {
    jest.useRealTimers();
  }
});
