import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import {
  type Address,
  guardServer,
  Http1Exchange,
  listenAt,
  type PageHandler,
  type PageRequest,
  Pages,
  restricted,
  type TlsMaterial,
} from '@synod/rpc';
import type { Metrics } from './metrics';

const OWN_PATHS = ['/metrics', '/healthz', '/readyz'];
/**
 * Time after which an idle connection is closed. A probe that is sent at that moment fails, so the time is longer than the periods of probes,
 * and than the idle limits of usual proxies. Node's default of 5 s is neither, and even passes while a request waits for a busy node.
 */
export const HTTP_IDLE_MS = 125_000;

/**
 * HTTP server of a service. Serves `/metrics` (for Prometheus), `/healthz` (whether the process runs), `/readyz` (whether the service can
 * work), and pages that the service adds.
 */
export class StatusServer {
  private readonly servers: Server[] = [];
  private readonly pages = new Map<string, PageHandler>();
  /** Request handler for the status pages. It is exposed so that other servers, such as the gRPC server, can also serve them. */
  readonly answer: PageHandler;
  private readonly listener: RequestListener;

  /**
   * Creates the HTTP server for metrics and health checks.
   * @param ready returns the reason why the service is not ready, or undefined if it is ready
   * @param tls certificates of the node; in a secure cluster, `/metrics` requires a client certificate
   * @param hosts names that a request without TLS may use, besides `localhost` and IP addresses
   */
  constructor(
    metrics: Metrics,
    ready: () => string | undefined,
    tls: TlsMaterial | undefined,
    hosts?: ReadonlySet<string>,
  ) {
    metrics.gauge('synod_clock_seconds', "Time on this node's wall clock, in seconds since 1970.", [], () => [
      { labels: {}, value: Date.now() / 1_000 },
    ]);
    metrics.gauge('synod_ready', 'Whether the node can work. If not, /readyz names the reason.', [], () => [
      { labels: {}, value: Number(ready() === undefined) },
    ]);
    this.answer = async (request) => {
      const { method, path, peer } = request;
      const page = this.pages.get(path);
      if (page !== undefined) return page(request);
      if (!OWN_PATHS.includes(path)) {
        const paths = new Set([...OWN_PATHS, ...this.pages.keys()]);
        return { status: 404, body: `one of ${[...paths].join(', ')}\n` };
      }
      if (method !== 'GET' && method !== 'HEAD')
        return { status: 405, headers: { allow: 'GET, HEAD' }, body: 'Method Not Allowed\n' };
      switch (path) {
        case '/metrics':
          if (tls?.isCluster === true && !mayReadMetrics(peer)) {
            tls.refusals.note('metrics', { from: peer.address });
            return { status: 403, body: 'metrics require the certificate of a user; see synod certs add --help\n' };
          }
          return { status: 200, headers: { 'content-type': metrics.contentType }, body: await metrics.text() };
        case '/healthz':
          return { status: 200, body: 'ok\n' };
        default: {
          const obstacle = ready();
          return { status: obstacle === undefined ? 200 : 503, body: `${obstacle ?? 'ok'}\n` };
        }
      }
    };
    const served = new Pages(this.answer);
    const serve = restricted((exchange) => void served.serve(exchange), { hosts });
    this.listener = (request, response) => serve(new Http1Exchange(request, response));
  }

  /** Adds handlers by URL path. Each handler must check the HTTP method itself. */
  addPages(pages: Readonly<Record<string, PageHandler>>): void {
    for (const [path, page] of Object.entries(pages)) this.pages.set(path, page);
  }

  /**
   * Starts to serve on an address. Can be called for several addresses.
   * @param tls certificate of the server; absent for plain HTTP
   * @returns the address with the real port, even if `address` has port 0
   * @throws {SynodError} `unavailable` if the address cannot be used; the message contains the address
   */
  async listen(address: string, tls?: TlsMaterial): Promise<Address> {
    const listening = await listenAt(address, () =>
      Object.assign(tls === undefined ? createServer(this.listener) : secureServer(tls, this.listener), {
        keepAliveTimeout: HTTP_IDLE_MS,
      }),
    );
    this.servers.push(...listening.servers);
    return listening.address;
  }

  async stop(): Promise<void> {
    for (const server of this.servers) server.closeAllConnections();
    await Promise.all(this.servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))));
  }
}

function secureServer(tls: TlsMaterial, listener: RequestListener): Server {
  return guardServer(createSecureServer(tls.serverOptions, listener), tls);
}

/**
 * Reports whether a caller may read the metrics of a secure cluster. MapReduce workers are denied, because they run user code that could
 * steal the worker's private key.
 */
function mayReadMetrics({ commonName, node }: PageRequest['peer']): boolean {
  return node === undefined ? commonName !== undefined : node.role !== 'mapreduce-worker';
}
