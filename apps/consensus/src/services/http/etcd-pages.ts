import type { PageAnswer, PageHandler } from '@synod/rpc';
import { ETCD_API_VERSION } from '../wire/api-version';
import { type Check, type Checked, healthFailure, livenessChecks, readinessChecks } from './health-checks';

const TEXT = { 'content-type': 'text/plain; charset=utf-8' };
const VERSION = JSON.stringify({
  etcdserver: ETCD_API_VERSION,
  etcdcluster: ETCD_API_VERSION,
  storage: ETCD_API_VERSION,
});

type Pages = Readonly<Record<string, PageHandler>>;

/** Returns the handlers of etcd's `/health`, `/livez`, `/readyz` and `/version`, by path. */
export function etcdPages(checked: Checked): Pages {
  return {
    '/health': only(['GET'], async ({ query }) => {
      const read = query.get('serializable') === 'true' ? 'serializable' : 'linearizable';
      const reason = await healthFailure(checked, query.getAll('exclude'), read);
      const body = JSON.stringify({ health: String(reason === undefined), reason: reason ?? '' });
      return reason === undefined ? { status: 200, headers: TEXT, body } : failed(body);
    }),
    ...probePages('/livez', livenessChecks(checked)),
    ...probePages('/readyz', readinessChecks(checked)),
    '/version': only(['GET'], () => ({ status: 200, headers: { 'content-type': 'application/json' }, body: VERSION })),
  };
}

/** Returns a page that runs all checks except those in `?exclude`, and below it a page for each check. */
function probePages(root: string, checks: Readonly<Record<string, Check>>): Pages {
  const all = Object.entries(checks);
  const page = (select: (query: URLSearchParams) => typeof all): PageHandler =>
    only(['GET', 'HEAD'], ({ query }) => runChecks(select(query), query));
  return {
    [root]: page((query) => all.filter(([name]) => !query.getAll('exclude').includes(name))),
    ...Object.fromEntries(all.map((check) => [`${root}/${check[0]}`, page(() => [check])])),
  };
}

/** Runs checks. The answer has a line for each check if one fails, or with `?verbose`. */
async function runChecks(checks: readonly (readonly [string, Check])[], query: URLSearchParams): Promise<PageAnswer> {
  const results = await Promise.all(checks.map(async ([name, check]) => ({ name, failure: await check() })));
  const lines = results
    .map(({ name, failure }) => (failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`))
    .join('');
  if (results.some(({ failure }) => failure !== undefined)) return failed(lines);
  return { status: 200, headers: TEXT, body: `${query.has('verbose') ? lines : ''}ok\n` };
}

function failed(text: string): PageAnswer {
  return { status: 503, headers: TEXT, body: `${text}\n` };
}

function only(methods: readonly string[], answer: PageHandler): PageHandler {
  return (request) =>
    methods.includes(request.method)
      ? answer(request)
      : { status: 405, headers: { ...TEXT, allow: methods.join(', ') }, body: 'Method Not Allowed\n' };
}
