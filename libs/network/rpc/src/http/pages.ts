import type { HttpExchange } from './http-exchange';
import type { Peer } from '../http2/stream';

export interface PageRequest {
  readonly method: string;
  /** URL path without the query string. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly peer: Peer;
}

export interface PageAnswer {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Answers HTTP requests that are not gRPC calls, such as health probes. */
export type PageHandler = (request: PageRequest) => PageAnswer | Promise<PageAnswer>;

/** Maximum number of requests in progress. A request is in progress until the client has read the answer. */
const OPEN_MAX = 64;

/** Time limit for a request, including the time that the client takes to read the response. */
const PATIENCE_MS = 10_000;

/** Serves HTTP pages. */
export class Pages {
  /** Number of requests in progress. Invariant `pages-bounded`: at most OPEN_MAX. */
  private open = 0;

  constructor(private readonly handler: PageHandler) {}

  async serve(exchange: HttpExchange): Promise<void> {
    // A client that does not read its answer must not keep others from theirs.
    const limit = setTimeout(() => exchange.destroy(), PATIENCE_MS);
    exchange.onClosed(() => clearTimeout(limit));
    const { status, headers, body } = await this.answer(exchange);
    const bytes = Buffer.from(body);
    exchange.respond(status, { ...headers, 'content-length': String(bytes.length) });
    if (exchange.method !== 'HEAD') exchange.write(bytes);
    exchange.end();
  }

  private async answer(exchange: HttpExchange): Promise<PageAnswer> {
    if (this.open >= OPEN_MAX) return { status: 503, body: 'too many requests at once\n' };
    this.open++;
    exchange.onClosed(() => this.open--);
    const { method, url, peer } = exchange;
    const [path = '', query] = url.split('?', 2);
    try {
      return await this.handler({ method, path, query: new URLSearchParams(query), peer });
    } catch (error) {
      return { status: 500, body: `this cannot be shown: ${(error as Error).message}\n` };
    }
  }
}
