import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { formatAddress, listenAt } from '@synod/rpc';
import { TestAuthority } from '@synod/test-authority';
import { fetchPage, type StatusPage } from './status-page';

it('the doctor reads a page at a bound address only if the certificate names the host of the node', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-page-'));
  const authority = await TestAuthority.create('authority');
  const tls = { ca: { name: 'ca', path: authority.write(folder, 'ca') } };
  const { cert, key } = await authority.issue(folder, 'server', { hosts: ['m1'] });
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, response) =>
    response.end('ok'),
  );
  const { address } = await listenAt('127.0.0.1:0', () => server);
  const fetchAs = (advertised: string): Promise<StatusPage> =>
    fetchPage(formatAddress(address), '/readyz', { tls, advertised, deadlineMs: 60_000 });
  try {
    expect(await fetchAs('m1:2500')).toMatchObject({ ok: true, text: 'ok' });
    await expect(fetchAs('m2:2500')).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
});
