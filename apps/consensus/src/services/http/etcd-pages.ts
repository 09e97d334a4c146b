import type { PageAnswer, PageHandler, PageRequest } from '@synod/rpc';
import type { CoordinationHost } from '../../coordination-host';
import { ETCD_API_VERSION } from '../wire/api-version';
import { ALARM_NAMES } from '../wire/encode';

const TEXT = { 'content-type': 'text/plain; charset=utf-8' };
const VERSION = JSON.stringify({ etcdserver: ETCD_API_VERSION, etcdcluster: ETCD_API_VERSION });

/**
 * Time limit for the read in a health check.
 * Source: etcd, `checkHealth`.
 */
const READ_MS = 1_000;

type HealthSource = Pick<CoordinationHost, 'hasLeader' | 'readBarrier'> & {
  readonly alarms: Pick<CoordinationHost['alarms'], 'raised'>;
};

/**
 * Returns etcd 3.4-compatible HTTP handlers for `/health` and `/version`.
 * @param member returns the local member, or undefined during startup
 */
export function etcdPages(member: () => HealthSource | undefined): Readonly<Record<string, PageHandler>> {
  return {
    '/health': getOnly(async ({ query }) =>
      (await isHealthy(member(), query.getAll('exclude')))
        ? { status: 200, headers: TEXT, body: '{"health":"true"}' }
        : { status: 503, headers: TEXT, body: '{"health":"false"}\n' },
    ),
    '/version': getOnly(() => ({ status: 200, headers: { 'content-type': 'application/json' }, body: VERSION })),
  };
}

/**
 * Checks a member's health. Returns true if the member can serve linearizable requests and the cluster has no active alarm.
 * @param excluded types of alarms to ignore, such as `NOSPACE`
 */
async function isHealthy(member: HealthSource | undefined, excluded: readonly string[]): Promise<boolean> {
  if (member === undefined || !member.hasLeader) return false;
  if (member.alarms.raised.some(({ type }) => !excluded.includes(ALARM_NAMES[type]))) return false;
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<boolean>((resolve) => {
    timer = setTimeout(() => resolve(false), READ_MS);
  });
  const read = member.readBarrier().then(
    () => true,
    () => false,
  );
  const healthy = await Promise.race([read, late]);
  clearTimeout(timer);
  return healthy;
}

function getOnly(answer: (request: PageRequest) => PageAnswer | Promise<PageAnswer>): PageHandler {
  return (request) =>
    request.method === 'GET'
      ? answer(request)
      : { status: 405, headers: { ...TEXT, allow: 'GET' }, body: 'Method Not Allowed\n' };
}
