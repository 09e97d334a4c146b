import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { identityOf } from './identity';

const localCertsDir = mkdtempSync(path.join(tmpdir(), 'synod-identity-'));
beforeAll(() => {
  mkdirSync(path.join(localCertsDir, 'users'));
  for (const user of ['root', 'ann']) writeFileSync(path.join(localCertsDir, 'users', `${user}.key`), '');
});
afterAll(() => rmSync(localCertsDir, { recursive: true }));

describe('the identity of a command', () => {
  it.each([
    [{}, {}, 'root'],
    [{}, { SYNOD_USER: 'ann' }, 'ann'],
    [{ user: 'ann' }, { SYNOD_USER: 'root', SYNOD_TOKEN: 't' }, 'ann'],
  ])('%j with %j presents the certificate of %s', async (options, env, user) => {
    const { tls, credentials } = await identityOf(options, { env, localCertsDir });
    expect([tls?.identity?.cert.path, credentials]).toEqual([`${localCertsDir}/users/${user}.pem`, undefined]);
  });

  it.each([
    [{}, { SYNOD_TOKEN: 't', SYNOD_USER: 'root' }, { token: 't' }],
    [{ user: 'ann' }, { SYNOD_PASSWORD: 'p' }, { user: 'ann', password: 'p' }],
    [{ user: 'bob' }, {}, { user: 'bob', password: 'typed' }],
  ])('%j with %j sends %j and no certificate', async (options, env, expected) => {
    const { tls, credentials } = await identityOf(options, { env, localCertsDir, askPassword: async () => 'typed' });
    expect([tls?.identity, credentials]).toEqual([undefined, expected]);
  });

  it.each([
    { SYNOD_TOKEN: '' },
    { SYNOD_USER: '' },
    { SYNOD_PASSWORD: '' },
    { SYNOD_CREDENTIALS: '' },
    { SYNOD_PASSWORD: 'p' },
    { SYNOD_USER: 'bob' },
  ])('%j does not fall back to root', async (env) => {
    await expect(identityOf({}, { env, localCertsDir })).rejects.toThrow('SYNOD_');
  });

  it('secrets in variables are not sent without TLS', async () => {
    expect(await identityOf({}, { env: { SYNOD_TOKEN: 't', SYNOD_USER: 'ann', SYNOD_PASSWORD: 'p' } })).toEqual({});
  });
});
