// The tracker's HTTP server. A user sends the token from the sign-up or the invitation as the cookie `token`.
//
//   GET    /                     the live page
//   POST   /tenants              {"tenant":"acme","email":"ada@example.org","name":"Ada"}
//   POST   /users                {"email":"bob@example.org","name":"Bob"}
//   POST   /issues               {"title":"Slow","priority":"high","labels":["web"]}
//   PATCH  /issues/7             {"status":"closed"}
//   DELETE /issues/7
//   POST   /votes                {"number":7}
//   POST   /close                {"label":"web"}
//   GET    /issues?label=web     also status, assignee, priority, text and after
//   GET    /live?label=web       the same and the counts, as server-sent events
//   GET    /totals?label=web     the matching issues of each assignee
//   GET    /report               the latest nightly report
//   GET    /me
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { connect, SynodError } from 'synod';
import * as z from 'zod';
import { Email, openModel } from './model.js';
import { Change, Draft, Filter, type Mail, Refusal, Tracker } from './tracker.js';

const PAGE = readFileSync(new URL('page.html', import.meta.url));
const Person = z.object({ email: Email, name: z.string().optional() });
const BODY_BYTES_MAX = 10_000;
/** HTTP status for each kind of error; 503 for the others. After 504, the request may have taken effect. */
const STATUS: Readonly<Record<string, number>> = {
  'invalid-argument': 400,
  'not-found': 404,
  'already-exists': 409,
  'outcome-unknown': 504,
};

const synod = await connect();
const tracker = new Tracker(synod, await openModel(synod));

/** Returns the answer to a request: an object, or a list of streams of objects. */
async function answer(request: IncomingMessage, signal: AbortSignal): Promise<object> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://tracker');
  const route = `${request.method} ${pathname}`;
  const body = /^(GET|DELETE) /.test(route) ? Object.fromEntries(searchParams) : await bodyOf(request);
  if (route === 'POST /tenants') {
    const { tenant, email, name } = Person.extend({ tenant: z.string() }).parse(body);
    return tracker.signUp(tenant, email, name);
  }
  const user = await tracker.userOf(/(?:^|; )token=([\w-]+)/.exec(request.headers.cookie ?? '')?.[1] ?? '');
  const after = searchParams.get('after');
  switch (route.replace(/\/\d+$/, '/N')) {
    case 'POST /users': {
      const { email, name } = Person.parse(body);
      await tracker.invite(user, email, name);
      return {};
    }
    case 'POST /issues':
      return tracker.open(user, Draft.parse(body));
    case 'PATCH /issues/N':
      return tracker.change(user, Number(pathname.split('/')[2]), Change.parse(body));
    case 'DELETE /issues/N':
      return { deleted: await tracker.remove(user, Number(pathname.split('/')[2])) };
    case 'POST /votes':
      return tracker.vote(user, z.object({ number: z.int() }).parse(body).number);
    case 'POST /close':
      return { closed: await tracker.closeAll(user, z.object({ label: z.string() }).parse(body).label) };
    case 'GET /issues':
      return tracker.list(user, Filter.parse(body), after);
    case 'GET /live':
      return [tracker.follow(user, Filter.parse(body), { after, signal }), tracker.followCounts(user, signal)];
    case 'GET /totals':
      return { totals: await tracker.totals(user, Filter.parse(body)) };
    case 'GET /report':
      return { report: (await tracker.latestReport(user)) ?? null };
    case 'GET /me':
      return user;
    default:
      throw new Refusal(404, 'There is no such page.');
  }
}

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  const isSmall = Number(request.headers['content-length']) <= BODY_BYTES_MAX;
  const body = isSmall ? await json(request).catch(() => undefined) : undefined;
  if (body === undefined) throw new Refusal(400, `Send at most ${BODY_BYTES_MAX} bytes of JSON.`);
  return body;
}

function refusalOf(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  if (error instanceof z.ZodError) return new Refusal(400, z.prettifyError(error));
  if (!(error instanceof SynodError)) return new Refusal(500, String(error));
  if (error.kind === 'already-exists' && error.details.index === 'byTitle')
    return new Refusal(409, 'Another issue has this title.');
  if (error.details.rule === 'assignee') return new Refusal(400, 'Invite the assignee first.');
  if (error.details.rule === 'issue') return new Refusal(404, 'There is no such issue.');
  return new Refusal(STATUS[error.kind] ?? 503, error.message);
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const send = (status: number, body: object): void =>
    void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const forward = async (stream: AsyncIterable<object>): Promise<void> => {
    for await (const event of stream) {
      if (response.writableEnded) return;
      if (!response.write(`data: ${JSON.stringify(event)}\n\n`)) await once(response, 'drain', gone);
    }
  };
  try {
    const result = await answer(request, gone.signal);
    if (!Array.isArray(result)) return send(200, result);
    response.setHeader('content-type', 'text/event-stream');
    await Promise.all(result.map(forward));
  } catch (error) {
    const { status, message } = refusalOf(error);
    if (!response.headersSent) return send(status, { error: message });
  }
  response.end();
}

const server = createServer((request, response) => {
  if (request.url === '/') response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(PAGE);
  else void serve(request, response);
});

// A real tracker would call its mail service here.
synod.queues.work<Mail>('tracker-mail', ({ data }) => console.log(`mail to ${data.to}: ${JSON.stringify(data.text)}`));
await tracker.scheduleReports();
const port = Number(process.env['PORT'] ?? 8080);
server.listen(port, '127.0.0.1', () => console.log(`listening at http://127.0.0.1:${port}/`));
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
server.close().closeAllConnections();
await synod.close();
