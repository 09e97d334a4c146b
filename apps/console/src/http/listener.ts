import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import { SynodError } from '@synod/runtime';
import type { StaticFiles } from '@synod/service-kit';
import type { Answer } from '../api';
import { failureOf } from '../failure';
import { checkHost, checkOrigin, type Refusal, SECURITY_HEADERS } from './gate';

/** Maximum size of a request body. The limit leaves room for a key and an edited value, even if every byte is escaped. */
const BODY_BYTES_MAX = 128 * 1024;
/** Maximum number of calls in progress. An open page makes at most six. */
const CALLS_MAX = 256;
/** Time limit for a call. Without the limit, calls that wait for a store with no shards would pile up until `CALLS_MAX` is reached. */
const CALL_MS_MAX = 40_000;

export interface Served {
  readonly fileAt: StaticFiles;
  /** @param host IP address of the visitor */
  readonly answer: (name: string, body: unknown, token: string, host: string) => Promise<unknown>;
}

/** Returns the HTTP handler of the console: `/healthz`, the files of the page, and the calls below `/api/`. */
export function consoleListener({ fileAt, answer }: Served): RequestListener {
  let calls = 0;

  /** Runs an API call. Returns a failure as part of the answer, so the page receives it with HTTP status 200. */
  async function call(request: IncomingMessage, name: string, token: string): Promise<Answer<unknown>> {
    try {
      const body = await bodyOf(request);
      if (calls >= CALLS_MAX) throw new SynodError('overloaded', `the console is answering ${CALLS_MAX} calls`);
      calls++;
      const host = request.socket.remoteAddress ?? '';
      return { result: await inTime(() => answer(name, body, token, host)).finally(() => calls--) };
    } catch (error) {
      return { failure: failureOf(error) };
    }
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<Refusal | undefined> {
    const { url = '', method, headers, socket } = request;
    if (url === '/healthz') return send(response, 200, 'text/plain', 'ok\n');
    const tls = socket instanceof TLSSocket ? socket : undefined;
    const wrongHost = checkHost(headers, tls?.getX509Certificate());
    if (wrongHost !== undefined) return wrongHost;
    if (!url.startsWith('/api/')) {
      const file = method === 'GET' || method === 'HEAD' ? fileAt(url) : undefined;
      return file === undefined ? { status: 404, text: 'not found' } : send(response, 200, file.type, file.body);
    }
    const wrongOrigin = checkOrigin(headers, tls === undefined ? 'http' : 'https');
    if (wrongOrigin !== undefined) return wrongOrigin;
    const token = headers['x-synod-token'];
    if (method !== 'POST' || typeof token !== 'string')
      return { status: 403, text: "a call is a POST with the console's token in the header x-synod-token" };
    return send(
      response,
      200,
      'application/json',
      JSON.stringify(await call(request, url.slice('/api/'.length), token)),
    );
  }

  return (request, response) => {
    void serve(request, response)
      .catch((error: unknown): Refusal => ({ status: 500, text: String(error) }))
      .then((refusal) => refusal && send(response, refusal.status, 'text/plain', `${refusal.text}\n`));
  };
}

function inTime<T>(work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const late = (): void => reject(new SynodError('outcome-unknown', `no answer within ${CALL_MS_MAX / 1_000} s`));
    const answer = work();
    const timer = setTimeout(late, CALL_MS_MAX).unref();
    void answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function send(response: ServerResponse, status: number, type: string, body: string | Buffer): undefined {
  response.writeHead(status, { ...SECURITY_HEADERS, 'content-type': type }).end(body);
  return undefined;
}

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  if (!(Number(request.headers['content-length']) <= BODY_BYTES_MAX))
    throw new SynodError(
      'invalid-argument',
      `a call must state its length, and may have at most ${BODY_BYTES_MAX} bytes`,
    );
  const chunks = (await request.toArray()) as Buffer[];
  try {
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch {
    throw new SynodError('invalid-argument', 'the body of the call is not JSON');
  }
}
