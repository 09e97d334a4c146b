import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { request as secureRequest } from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CertsFolder, CONSOLE } from '@synod/certificates';
import { DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { consoleIdentity, type RunningConsole, startConsole } from './start';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-console-'));
const control = { kill: jest.fn(), start: jest.fn(), running: () => [] };
/** Options for a console that cannot reach its cluster. */
const OPTIONS = {
  listen: { host: '127.0.0.1', port: 0 },
  endpoints: ['127.0.0.1:1'],
  programs: folder,
  local: { folder, control, plan: () => planCluster(DEFAULT_SHAPE, fixedPorts(1)) },
};
let running: RunningConsole;
let origin: string;

async function send(url: string, headers: Record<string, string> = {}, body?: string, tls?: object) {
  const options = { method: body === undefined ? 'GET' : 'POST', headers, agent: false, ...tls };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    (tls ? secureRequest : request)(url, options, resolve).on('error', reject).end(body);
  });
  return { status: response.statusCode, headers: response.headers, text: (await response.toArray()).join('') };
}

const call = (name: string, headers: Record<string, string>, body = '{}') =>
  send(`${running.url}api/${name}`, headers, body);

async function ownHeaders(): Promise<Record<string, string>> {
  const { text } = await call('hello', { origin, 'x-synod-token': '' });
  return { origin, 'x-synod-token': (JSON.parse(text) as { result: { token: string } }).result.token };
}

beforeAll(async () => {
  mkdirSync(path.join(folder, 'console'));
  writeFileSync(path.join(folder, 'console/index.html'), 'page');
  running = await startConsole(OPTIONS);
  origin = new URL(running.url).origin;
});

afterAll(async () => {
  await running.stop();
  rmSync(folder, { recursive: true });
});

describe('the server of the console', () => {
  const START = JSON.stringify({ node: 'consensus/consensus-1', action: 'start' });

  it('serves its page under a strict policy, and no other file', async () => {
    const { text, headers } = await send(running.url);
    expect(text).toBe('page');
    expect(headers['content-security-policy']).toMatch(
      /^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/,
    );
    expect((await send(`${running.url}..%2fconsole/index.html`)).status).toBe(404);
  });

  it.each(['http://evil.example', 'http://127.0.0.1:1', 'null', undefined])(
    'refuses a call from the origin %s, even with the token',
    async (foreign) => {
      const token = { 'x-synod-token': (await ownHeaders())['x-synod-token'] ?? '' };
      for (const name of ['hello', 'nodeAction', 'cancelJob']) {
        const { status, headers } = await call(name, { ...token, ...(foreign && { origin: foreign }) }, START);
        expect([status, headers['access-control-allow-origin']]).toEqual([403, undefined]);
      }
    },
  );

  it('refuses a call without the token, even from its own origin', async () => {
    expect((await call('nodeAction', { origin }, START)).status).toBe(403);
    expect((await call('nodeAction', { origin, 'x-synod-token': 'guess' }, START)).text).toContain('unauthenticated');
    expect(control.start).not.toHaveBeenCalled();
  });

  it.each(['evil.example', '127.0.0.1.evil.example', 'evil.example@localhost'])(
    'refuses the host name %s',
    async (host) => {
      expect((await send(running.url, { host })).status).toBe(421);
      expect((await call('hello', { host, origin: `http://${host}`, 'x-synod-token': '' })).status).toBe(421);
      expect((await send(`${running.url}healthz`, { host })).status).toBe(200);
    },
  );

  it.each([
    ['constructor', '{}', 'no such call'],
    ['rows', '{', 'not JSON'],
    ['rates', '{"rangeMs":1e99}', 'rangeMs'],
    ['row', JSON.stringify({ key: 'k'.repeat(140_000) }), 'at most 131072 bytes'],
  ])('explains what is wrong with a malformed call of %s', async (name, body, explanation) => {
    expect((await call(name, await ownHeaders(), body)).text).toMatch(new RegExp(`invalid-argument.*${explanation}`));
  });

  it('listens on loopback only without TLS, and names a port that is taken', async () => {
    await expect(startConsole({ ...OPTIONS, listen: { host: '0.0.0.0', port: 0 } })).rejects.toThrow('has no TLS');
    const listen = { host: '127.0.0.1', port: Number(new URL(running.url).port) };
    await expect(startConsole({ ...OPTIONS, listen })).rejects.toThrow(`port ${listen.port} is in use`);
  });

  it('answers over TLS only to the hosts in its certificate', async () => {
    const certs = new CertsFolder(path.join(folder, 'certs'));
    await certs.ensure([{ ...CONSOLE, hosts: ['console.example', '127.0.0.1'] }]);
    const secure = await startConsole({ ...OPTIONS, identity: consoleIdentity(certs.path) });
    const tls = { ca: readFileSync(certs.authorityFiles.cert), servername: 'console.example' };
    const hosts = ['console.example:8443', '127.0.0.1', 'evil.example', 'console'];
    const answers = await Promise.all(hosts.map((host) => send(secure.url, { host }, undefined, tls))).finally(() =>
      secure.stop(),
    );
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 421, 421]);
  });
});
