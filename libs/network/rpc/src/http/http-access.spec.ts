import { silentLog } from '@synod/runtime';
import { request } from 'node:http';
import { GrpcServer } from '../grpc-server';
import type { HttpAccess } from './http-access';

interface Answer {
  readonly status: number | undefined;
  readonly origin: string | undefined;
}

/** Starts a server with the `access` policy and sends it one request. */
async function ask(access: HttpAccess, headers: Record<string, string>, method = 'GET'): Promise<Answer> {
  const pages = (): { status: number; body: string } => ({ status: 203, body: 'page' });
  const server = new GrpcServer({ log: silentLog, fault: () => undefined, pages, access });
  const { port } = await server.listen('127.0.0.1:0');
  try {
    return await new Promise((resolve, reject) => {
      const sent = request({ host: '127.0.0.1', port, agent: false, method, headers }, (response) => {
        const origin = response.headers['access-control-allow-origin'];
        response.resume().on('end', () => resolve({ status: response.statusCode, origin }));
      });
      sent.on('error', reject).end();
    });
  } finally {
    await server.stop({ drainMs: 0 });
  }
}

it.each([
  ['localhost:2379', [], 203],
  ['10.0.0.2', [], 203],
  ['[::1]:2379', [], 203],
  ['evil.example:2379', [], 421],
  ['127.0.0.1.evil.example', [], 421],
  ['DB:2379', ['db'], 203],
  ['evil.example', ['db'], 421],
  ['evil.example', ['*'], 203],
])('a request for the host %s, beside the names %j, gets the status %i', async (host, names, status) => {
  expect(await ask(names.length === 0 ? {} : { hosts: new Set(names) }, { host })).toMatchObject({ status });
});

it('a web page can send requests only if its site is permitted or serves the page from here', async () => {
  const origin = 'https://a.example';
  const statusFor = async (access: HttpAccess, headers: Record<string, string>) =>
    (await ask(access, headers, 'POST')).status;
  expect(await statusFor({}, { origin })).toBe(403);
  expect(await statusFor({ origins: new Set(['https://b.example']) }, { origin })).toBe(403);
  expect(await statusFor({ origins: new Set([origin]) }, { origin })).toBe(203);
  expect(await statusFor({ origins: new Set('*') }, { origin })).toBe(203);
  expect(await statusFor({ hosts: new Set(['a.example']) }, { origin, host: 'a.example' })).toBe(203);
  expect(await statusFor({}, {})).toBe(203);
});

it('browsers learn which web sites may read the answers', async () => {
  const [origin, other] = ['https://a.example', 'https://b.example'];
  const origins = new Set([origin]);
  expect(await ask({}, { origin })).toEqual({ status: 203, origin: undefined });
  expect(await ask({ origins }, { origin })).toEqual({ status: 203, origin });
  expect(await ask({ origins }, { origin: other })).toEqual({ status: 203, origin: undefined });
  expect(await ask({ origins }, { origin }, 'OPTIONS')).toEqual({ status: 200, origin });
  expect(await ask({ origins: new Set('*') }, { origin })).toEqual({ status: 203, origin: '*' });
});
