import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import http2, { type ClientHttp2Session } from 'node:http2';
import { connect } from 'node:net';
import { silentLog } from '@synod/runtime';
import { formatAddress } from '../address';
import { listenAt } from '../server/listen';
import { GRPC_ENGINES } from '../server/server-engine';
import { issueCertificates, type IssuedCertificates } from '../testing/issued-certificates';
import { withServer } from '../testing/test-server';
import { TlsMaterial } from '../tls/tls-material';
import { acceptedConnections, connectionLimits } from './accepted-connections';

beforeEach(() => void jest.spyOn(acceptedConnections, 'countMax').mockReturnValue(3));

let issued: IssuedCertificates;
beforeAll(async () => void (issued = await issueCertificates()));
afterAll(() => rmSync(issued.folder, { recursive: true }));

/** Opens a connection and makes one call. `Watch` stays open. Returns undefined if the server closes the connection instead. */
function call(url: string, method: 'Check' | 'Watch'): Promise<ClientHttp2Session | undefined> {
  const session = http2.connect(url, { ca: readFileSync(issued.ca) }).on('error', () => undefined);
  const headers = {
    ':method': 'POST',
    ':path': `/grpc.health.v1.Health/${method}`,
    'content-type': 'application/grpc',
  };
  const stream = session.request(headers).on('error', () => undefined);
  stream.resume().end(Buffer.alloc(5));
  return new Promise((resolve) => {
    stream.once(method === 'Check' ? 'trailers' : 'data', () => resolve(session));
    session.once('close', () => resolve(undefined));
  });
}

it.each([512, 1_024, 524_288])(
  'connections and tables leave descriptors for other files under a limit of %i',
  (limit) => {
    const { clients, peers, probes } = connectionLimits(limit);
    expect(limit - clients - peers - probes - limit / 4).toBeGreaterThan(128);
  },
);

describe.each(GRPC_ENGINES)('a server on %s', (engine) => {
  it.each(['http', 'https'])('closes idle connections, then refuses clients, and still admits peers (%s)', (scheme) =>
    withServer(
      {},
      () => undefined,
      async ({ server }) => {
        const [cert, key] = [
          { name: 'cert', path: issued.server.cert },
          { name: 'key', path: issued.server.key },
        ];
        const tls = scheme === 'https' ? new TlsMaterial({ identity: { cert, key } }, silentLog) : undefined;
        const note = jest.fn();
        const listen = async (callers: 'clients' | 'peers'): Promise<string> => {
          const address = formatAddress(await server.listen('127.0.0.1:0', tls));
          acceptedConnections.declare(address, { callers, refusals: { note } });
          return `${scheme}://${address}`;
        };
        const [clients, peers] = [await listen('clients'), await listen('peers')];

        const kept = [await call(clients, 'Watch')];
        for (let count = 0; count < 10; count++) expect(await call(clients, 'Check')).toBeDefined();
        expect(note).toHaveBeenCalledTimes(8);
        kept.push(await call(clients, 'Watch'), await call(clients, 'Watch'));
        expect(await call(clients, 'Check')).toBeUndefined();
        kept.push(await call(peers, 'Watch'));
        expect(kept.map((session) => session?.destroyed)).toEqual([false, false, false, false]);
        tls?.close();
      },
      engine,
    ),
  );
});

it('an HTTP server closes silent connections, and keeps the one whose request it is answering', async () => {
  const server = createServer();
  const { address } = await listenAt('127.0.0.1:0', () => server);
  const request = get({ ...address, agent: false });
  const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  const silent = Array.from({ length: 3 }, () => connect(address));
  await Promise.race(silent.map((socket) => once(socket, 'close')));
  response.end();
  expect(await once(request, 'response')).toMatchObject([{ statusCode: 200 }]);
  server.close().closeAllConnections();
});
