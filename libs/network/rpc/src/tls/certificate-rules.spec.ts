import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { serviceDefinition } from '@synod/messages';
import { silentLog } from '@synod/runtime';
import { type IssuedFiles, type TestAuthority } from '@synod/test-authority';
import { GrpcChannels } from '../channels';
import { GrpcServer } from '../grpc-server';
import { revokedSerials } from './revocation-list';
import type { TlsFiles } from './tls-files';
import { TlsMaterial } from './tls-material';
import { issueCertificates } from '../testing/issued-certificates';

const { Check } = serviceDefinition('grpc.health.v1.Health');

let folder: string;
let authority: TestAuthority;
let stranger: TestAuthority;
let ca: string;
let server: IssuedFiles;
let client: IssuedFiles;
const open: { close(): unknown }[] = [];

beforeAll(async () => {
  ({ folder, authority, stranger, ca, server, client } = await issueCertificates());
});
afterEach(async () => {
  for (const each of open.splice(0).reverse()) await each.close();
});
afterAll(() => rmSync(folder, { recursive: true }));

function filesOf({ cert, key }: IssuedFiles, caFile?: string): TlsFiles {
  return {
    identity: { cert: { path: cert, name: '--cert-file' }, key: { path: key, name: '--key-file' } },
    ...(caFile === undefined ? {} : { ca: { path: caFile, name: '--trusted-ca-file' } }),
  };
}

function opened(files: TlsFiles): TlsMaterial {
  const made = new TlsMaterial(files, silentLog);
  open.push(made);
  return made;
}

async function serve(tls: TlsMaterial): Promise<string> {
  const grpc = new GrpcServer({ log: silentLog, fault: () => undefined });
  const { port } = await grpc.listen('127.0.0.1:0', tls);
  open.push({ close: () => grpc.stop({ drainMs: 0 }) });
  return `127.0.0.1:${port}`;
}

function call(address: string, material: TlsMaterial): Promise<unknown> {
  const channels = new GrpcChannels({}, { material });
  open.push(channels);
  return channels.callUnary(address, Check, {}, { deadlineMs: 30_000, idempotent: true });
}

describe('rules for certificates', () => {
  const SERVING = { status: 'SERVING' };
  const rejection = { kind: 'unavailable' };

  it('exclude a revoked certificate on both ends, also when the list changes', async () => {
    const other = await authority.issue(folder, 'other');
    const list = await authority.revoke(folder, 'list', [client.cert]);
    const revoked = { path: list, name: '--client-crl-file' };
    const tls = opened({ ...filesOf(server, ca), revoked });
    const address = await serve(tls);
    await expect(call(address, opened(filesOf(client, ca)))).rejects.toMatchObject(rejection);
    expect(await call(address, opened(filesOf(other, ca)))).toEqual(SERVING);
    await authority.revoke(folder, 'list', [other.cert, server.cert]);
    tls.look();
    expect(await call(address, opened(filesOf(client, ca)))).toEqual(SERVING);
    await expect(call(address, opened(filesOf(other, ca)))).rejects.toMatchObject(rejection);
    await expect(call(address, opened({ ...filesOf(client, ca), revoked }))).rejects.toMatchObject(rejection);
  });

  it('read lists in PEM and in DER, also empty ones, and nothing else', async () => {
    const list = await authority.revoke(folder, 'form', [server.cert, client.cert]);
    const pem = readFileSync(list);
    const serials = [server, client].map(({ cert }) => new X509Certificate(readFileSync(cert)).serialNumber);
    expect([...revokedSerials(pem)]).toEqual(serials);
    const der = Buffer.from(pem.toString().replaceAll(/-----.*-----/g, ''), 'base64');
    expect([...revokedSerials(der)]).toEqual(serials);
    expect([...revokedSerials(readFileSync(await authority.revoke(folder, 'none', [])))]).toEqual([]);
    expect(() => revokedSerials(Buffer.from('hello'))).toThrow(RangeError);
    expect(() => opened({ ...filesOf(server, ca), revoked: { path: ca, name: '--client-crl-file' } })).toThrow(
      /^--client-crl-file .*ca\.pem holds no certificate revocation list$/,
    );
  });

  it('require a common name or a host name on both ends', async () => {
    const hosted = await authority.issue(folder, 'hosted', { hosts: ['db.example', '127.0.0.1'] });
    const rules = [
      { kind: 'common-name', name: 'hosted' },
      { kind: 'host', name: 'db.example' },
      { kind: 'common-name', name: 'other', alternatives: ['hosted'] },
      { kind: 'host', name: 'other.example', alternatives: ['db.example'] },
    ] as const;
    for (const requiredName of rules) {
      const address = await serve(opened({ ...filesOf(server, ca), requiredName }));
      expect(await call(address, opened(filesOf(hosted, ca)))).toEqual(SERVING);
      await expect(call(address, opened(filesOf(client, ca)))).rejects.toMatchObject(rejection);
      const dialling = opened({ ...filesOf(client, ca), requiredName });
      expect(await call(await serve(opened(filesOf(hosted, ca))), dialling)).toEqual(SERVING);
      await expect(call(await serve(opened(filesOf(server, ca))), dialling)).rejects.toMatchObject(rejection);
    }
  });

  it('restrict the cipher suites', async () => {
    const [allowed, other] = ['ECDHE-ECDSA-AES128-GCM-SHA256', 'ECDHE-ECDSA-AES256-GCM-SHA384'];
    const address = await serve(opened({ ...filesOf(server, ca), ciphers: allowed }));
    expect(await call(address, opened(filesOf(client, ca)))).toEqual(SERVING);
    await expect(call(address, opened({ ...filesOf(client, ca), ciphers: other }))).rejects.toMatchObject(rejection);
  });

  it('leave TLS 1.3 off with cipher suites, unless it is the newest version', async () => {
    const ciphers = 'ECDHE-ECDSA-AES128-GCM-SHA256';
    const modern = opened({ ...filesOf(client, ca), minVersion: 'TLSv1.3' });
    const old = await serve(opened({ ...filesOf(server, ca), ciphers }));
    await expect(call(old, modern)).rejects.toMatchObject(rejection);
    const both = await serve(opened({ ...filesOf(server, ca), ciphers, maxVersion: 'TLSv1.3' }));
    expect(await call(both, modern)).toEqual(SERVING);
  });

  it('allow a client to accept every certificate', async () => {
    const address = await serve(opened(filesOf(await stranger.issue(folder, 'unknown', { hosts: ['elsewhere'] }))));
    await expect(call(address, opened({}))).rejects.toMatchObject(rejection);
    expect(await call(address, opened({ acceptsAnyServer: true }))).toEqual(SERVING);
  });
});
