import { request as requestByHttp1 } from 'node:http';
import { connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { silentLog } from '@synod/runtime';
import { StatusError } from '../error-table';
import { GrpcServer } from '../grpc-server';
import type { ServiceHandlers } from '../server/handlers';
import { status } from '@grpc/grpc-js';
import { gate } from '../testing/test-server';

interface Answer {
  readonly status: number;
  readonly body: string;
}

type Headers = Readonly<Record<string, string>>;
type Post = (port: number, path: string, body: string, headers?: Headers) => Promise<Answer>;

const byHttp1: Post = (port, path, body, headers = {}) =>
  new Promise((resolve, reject) => {
    const request = requestByHttp1({ host: '127.0.0.1', port, path, method: 'POST', headers }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: text }));
    });
    request.on('error', reject).end(body);
  });

const byHttp2: Post = (port, path, body, headers = {}) =>
  new Promise((resolve, reject) => {
    const session = connect(`http://127.0.0.1:${port}`);
    const stream = session.request({ ':method': 'POST', ':path': path, ...headers });
    let code = 0;
    let text = '';
    stream.on('response', (answered) => (code = Number(answered[':status'])));
    stream.on('data', (chunk: Buffer) => (text += chunk.toString()));
    stream.on('error', reject).on('end', () => {
      session.close();
      resolve({ status: code, body: text });
    });
    stream.end(body);
  });

async function withGateway(
  handlers: ServiceHandlers<'etcdserverpb.KV'> & ServiceHandlers<'etcdserverpb.Watch'>,
  scenario: (port: number, calls: readonly string[]) => Promise<void>,
): Promise<void> {
  const calls: string[] = [];
  const server = new GrpcServer({
    log: silentLog,
    fault: () => undefined,
    pages: () => ({ status: 404, body: 'no page' }),
    observer: {
      callEnded: (method, code) => calls.push(`${method} ${code}`),
      streamOpened: () => undefined,
      streamClosed: () => undefined,
    },
  });
  const { Watch, ...kv } = handlers;
  server.addService('etcdserverpb.KV', kv, { messageBytesMax: 10_000 });
  if (Watch !== undefined) server.addService('etcdserverpb.Watch', { Watch });
  for (const method of Object.keys(kv)) server.addJson(`/${method}`, `/etcdserverpb.KV/${method}`);
  if (Watch !== undefined) server.addJson('/Watch', '/etcdserverpb.Watch/Watch', { outlivesRequest: true });
  const { port } = await server.listen('127.0.0.1:0');
  try {
    await scenario(port, calls);
  } finally {
    await server.stop({ drainMs: 0 });
  }
}

describe.each([
  ['HTTP/1.1', byHttp1],
  ['HTTP/2', byHttp2],
])('over %s', (_, post) => {
  it('a request that is nested too deeply is refused, and the server lives on', async () => {
    await withGateway({ Txn: () => ({}) }, async (port) => {
      const nested = `${'{"success":[{"request_txn":'.repeat(60)}{}${'}]}'.repeat(60)}`;
      expect((await post(port, '/Txn', nested)).status).toBe(400);
      expect((await post(port, '/Txn', '{}')).status).toBe(200);
    });
  });

  it('a call has the handler of the gRPC method, with the metadata in headers', async () => {
    const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
      Range: ({ key }, context) => ({
        kvs: [
          {
            key,
            value: Buffer.from(`${context.metadata('authorization')} ${context.metadata('token')} ${context.traceId}`),
          },
        ],
      }),
    };
    await withGateway(handlers, async (port, calls) => {
      const headers = { authorization: 'a', 'grpc-metadata-token': 'b', token: 'c', 'x-trace-id': 'd' };
      const answer = await post(port, '/Range?x', '{"key": "Zm9v"}', headers);
      const kv = { key: 'Zm9v', value: Buffer.from('a b d').toString('base64') };
      expect(answer).toEqual({ status: 200, body: JSON.stringify({ kvs: [kv] }) });
      expect(calls).toEqual(['/etcdserverpb.KV/Range OK']);
    });
  });

  it('a failed call has the HTTP status of its gRPC status', async () => {
    const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
      Put: () => {
        throw new StatusError(status.NOT_FOUND, 'no such lease');
      },
    };
    await withGateway(handlers, async (port) => {
      const body = JSON.stringify({ error: 'no such lease', message: 'no such lease', code: 5 });
      expect(await post(port, '/Put', '{}')).toEqual({ status: 404, body });
      expect(await post(port, '/Other', '{}')).toEqual({ status: 404, body: 'no page' });
    });
  });

  it('a request may not be larger than a gRPC message', async () => {
    await withGateway({ Put: () => ({}) }, async (port) => {
      const sized = (bytes: number): string => JSON.stringify({ value: Buffer.alloc(bytes).toString('base64') });
      expect(await post(port, '/Put', sized(9_900))).toEqual({ status: 200, body: '{}' });
      for (const bytes of [10_000, 1_000_000]) {
        expect(await post(port, '/Put', sized(bytes))).toMatchObject({
          status: 429,
          body: expect.stringMatching(/grpc: received message larger than max \(\d+ vs. 10000\)/) as string,
        });
      }
    });
  });
});

it('a stream has one line for each message, and for an error', async () => {
  const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
    Watch: async (requests, responses) => {
      for await (const { createRequest } of requests) {
        responses.send({ watchId: createRequest?.watchId ?? '0' });
        if (createRequest?.watchId === '3') throw new StatusError(status.UNAVAILABLE, 'no leader');
      }
    },
  };
  await withGateway(handlers, async (port) => {
    const lines = ['1', '3'].map((id) => `{"create_request": {"watch_id": ${id}}}`).join('');
    const error = { grpc_code: 14, http_code: 503, message: 'no leader', http_status: 'Service Unavailable' };
    expect((await byHttp1(port, '/Watch', lines)).body.trim().split('\n')).toEqual([
      '{"result":{"watch_id":"1"}}',
      '{"result":{"watch_id":"3"}}',
      JSON.stringify({ error }),
    ]);
  });
});

it('a request that breaks off calls no handler, and harms nobody', async () => {
  await withGateway({ Put: () => ({}) }, async (port, calls) => {
    const socket = connectTcp(port, '127.0.0.1');
    socket.write('POST /Put HTTP/1.1\r\nhost: localhost\r\ncontent-length: 100\r\n\r\n{"key": ');
    expect((await byHttp1(port, '/Put', '{}')).status).toBe(200);
    socket.destroy();
    expect((await byHttp1(port, '/Put', '{}')).status).toBe(200);
    expect(calls).toHaveLength(2);
  });
});

it.each(['HTTP/1.1', 'HTTP/2'])('a client that disconnects ends its stream over %s', async (version) => {
  const [started, ended] = [gate(), gate()];
  const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
    Watch: async (requests, responses, { signal }) => {
      signal.addEventListener('abort', ended.open);
      for await (const { createRequest } of requests) {
        responses.send({ created: createRequest === null });
        started.open();
      }
    },
  };
  await withGateway(handlers, async (port) => {
    let disconnect: () => void;
    if (version === 'HTTP/2') {
      const session = connect(`http://127.0.0.1:${port}`);
      session
        .request({ ':method': 'POST', ':path': '/Watch' })
        .on('error', () => undefined)
        .end('{}');
      disconnect = () => session.destroy();
    } else {
      const request = requestByHttp1({ host: '127.0.0.1', port, path: '/Watch', method: 'POST' });
      request.on('error', () => undefined).end('{}');
      disconnect = () => request.destroy();
    }
    await started.opened;
    disconnect();
    await ended.opened;
  });
});
