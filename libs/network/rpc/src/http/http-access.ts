import { isIP } from 'node:net';
import { answerText, type HttpExchange, type ServeHttp } from './http-exchange';

/** Allowlist of host names or origins; `*` allows any name. */
type Names = ReadonlySet<string>;

/** Access restrictions for non-gRPC HTTP requests, modelled on etcd's. */
export interface HttpAccess {
  /** Host names allowed in unencrypted requests, besides `localhost` and IP addresses. */
  readonly hosts?: Names | undefined;
  /** Origins that may make cross-origin (CORS) requests; none by default. */
  readonly origins?: Names | undefined;
}

const FOREIGN_HOST =
  'without TLS, this port takes only localhost, IP addresses and the names that the node advertises\n';

/** Wraps an HTTP handler with checks for allowed host names and CORS origins. Source: etcd, `accessController` in embed/serve.go. */
export function restricted(serve: ServeHttp, { hosts, origins }: HttpAccess): ServeHttp {
  return (exchange) => {
    if (!exchange.peer.encrypted && !isOwnHost(exchange.header('host'), hosts))
      return answerText(exchange, 421, FOREIGN_HOST);
    const origin = origins?.has('*') === true ? '*' : exchange.header('origin');
    if (origin !== undefined && origins?.has(origin) === true) {
      exchange.addHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE');
      exchange.addHeader('access-control-allow-origin', origin);
      exchange.addHeader('access-control-allow-headers', 'accept, content-type, authorization');
    } else if (exchange.method === 'POST' && isForeign(exchange, origin)) {
      // A browser only hides the response from such a page. The request could still change the store.
      return answerText(exchange, 403, `web pages of ${origin} may not send requests\n`);
    }
    if (origins !== undefined && exchange.method === 'OPTIONS') answerText(exchange, 200, '');
    else serve(exchange);
  };
}

/**
 * Reports whether a request is cross-origin.
 * @param origin value of the `Origin` header, if present
 */
function isForeign(exchange: HttpExchange, origin: string | undefined): boolean {
  return origin !== undefined && origin.replace(/^https?:\/\//, '') !== exchange.header('host');
}

/**
 * Reports whether a request without TLS may name this host. The owner of any other name can point it at this machine, and a page of
 * that site would then count as the server's own (DNS rebinding).
 * @param header value of `Host`; only a client that is no browser leaves it out
 */
export function isOwnHost(header: string | undefined, names: Names = new Set()): boolean {
  if (header === undefined || names.has('*')) return true;
  const name = header
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
  return name === 'localhost' || isIP(name) !== 0 || names.has(name);
}
