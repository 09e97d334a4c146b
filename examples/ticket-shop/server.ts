// The shop's HTTP server. A customer sends the id from the registration as `Authorization: Bearer ID`.
//
//   GET  /                     the live page
//   GET  /seats                the states of all seats, as server-sent events
//   POST /customers            {"email":"ada@example.org"}
//   POST /seats/7/hold
//   POST /seats/7/buy
//   GET  /orders?after=CURSOR
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { connect, SynodError } from 'synod';
import { startBackOffice } from './back-office.js';
import { SeatMap } from './seat-map.js';
import { Refusal, Shop } from './shop.js';

const PAGE = readFileSync(new URL('page.html', import.meta.url));
const BODY_BYTES_MAX = 1_000;

const synod = await connect();
const shop = new Shop(synod);
const seats = new SeatMap();

async function answer(request: IncomingMessage): Promise<object> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://shop');
  const route = `${request.method} ${pathname}`;
  const customer = request.headers.authorization?.replace('Bearer ', '') ?? '';
  const [, seat, action] = /^POST \/seats\/(\d+)\/(hold|buy)$/.exec(route) ?? [];
  if (action === 'hold') return shop.hold(customer, Number(seat)).then(() => ({}));
  if (action === 'buy') return shop.buy(customer, Number(seat));
  if (route === 'GET /orders') return shop.orders(customer, searchParams.get('after'));
  if (route === 'POST /customers') return { customer: await shop.register(await emailIn(request)) };
  throw new Refusal(404, 'There is no such page.');
}

async function emailIn(request: IncomingMessage): Promise<string> {
  const isSmall = Number(request.headers['content-length']) <= BODY_BYTES_MAX;
  const body = isSmall ? ((await json(request).catch(() => null)) as { email?: unknown } | null) : null;
  if (typeof body?.email !== 'string') throw new Refusal(400, 'Send {"email":"…"}.');
  return body.email;
}

async function streamSeats(response: ServerResponse): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort()).writeHead(200, { 'content-type': 'text/event-stream' });
  for await (const states of seats.states(gone.signal)) {
    if (!response.write(`data: ${JSON.stringify(states)}\n\n`)) await once(response, 'drain', gone);
  }
}

function statusOf(error: unknown): number {
  if (error instanceof Refusal) return error.status;
  if (!(error instanceof SynodError)) return 500;
  if (error.kind === 'invalid-argument') return 400;
  // After 504, the request may have taken effect. Holding and buying are safe to repeat.
  return error.kind === 'outcome-unknown' ? 504 : 503;
}

const server = createServer((request, response) => {
  const send = (status: number, body: object): void =>
    void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  if (request.url === '/') response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(PAGE);
  else if (request.url === '/seats') streamSeats(response).catch(() => response.destroy());
  else
    answer(request).then(
      (body) => send(200, body),
      (error: Error) => send(statusOf(error), { error: error.message }),
    );
});

// With Node's default of 5 s, a busy client may send a request just as the server closes the idle connection.
server.keepAliveTimeout = 65_000;

// A real shop would call its mail service here.
await startBackOffice(synod, ({ to, text }) => Promise.resolve(console.log(`mail to ${to}: ${text}`)));
const port = Number(process.env['PORT'] ?? 8080);
server.listen(port, '127.0.0.1', () => console.log(`listening at http://127.0.0.1:${port}/`));
// Closing the connection lets the running mails finish, and ends the watch.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void synod.close());
await seats.follow(synod);
server.close().closeAllConnections();
