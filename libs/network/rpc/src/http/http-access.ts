import { answerText, type HttpExchange, type ServeHttp } from './http-exchange';

/** Allowlist of host names or origins; `*` allows any name. */
type Names = ReadonlySet<string>;

/** Access restrictions for non-gRPC HTTP requests, modelled on etcd's. */
export interface HttpAccess {
  /** Host names allowed in unencrypted requests. Protects against DNS rebinding attacks. */
  readonly hosts?: Names;
  /** Origins that may make cross-origin (CORS) requests; none by default. */
  readonly origins?: Names;
}

/** Wraps an HTTP handler with checks for allowed host names and CORS origins. Source: etcd, `accessController` in embed/serve.go. */
export function restricted(serve: ServeHttp, { hosts, origins }: HttpAccess): ServeHttp {
  return (exchange) => {
    const host = (exchange.header('host') ?? '').replace(/:\d+$/, '');
    if (hosts !== undefined && !exchange.peer.encrypted && !includes(hosts, host)) {
      return answerText(exchange, 421, `the host name ${host} is not permitted; use another name, or TLS\n`);
    }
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

function includes(names: Names, name: string): boolean {
  return names.has('*') || names.has(name);
}
