import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { addressesOf, certsDirOf, DEFAULT_SHAPE, fixedPorts, planCluster, savePlan } from '@synod/launcher';
import type { ConnectOptions } from './api/synod';
import { identityOf } from './identity';
import { localCluster } from './local-cluster';

const ENVIRONMENT = { SYNOD_CERTS_DIR: '/certs' };

it.each([
  [{}, {}, '/certs/users/root.pem', undefined],
  [{ user: 'ada' }, { SYNOD_TOKEN: 't' }, '/certs/users/ada.pem', undefined],
  [{ token: 't' }, { SYNOD_USER: 'root', SYNOD_PASSWORD: 'p' }, undefined, { token: 't' }],
  [{}, { SYNOD_USER: 'ada', SYNOD_PASSWORD: 'p' }, undefined, { user: 'ada', password: 'p' }],
  [{ credentials: { user: 'ada', password: 'p' } }, {}, undefined, { user: 'ada', password: 'p' }],
])('the options %j and the variables %j select one identity', (options, variables, certificate, credentials) => {
  const identity = identityOf(options, { ...ENVIRONMENT, ...variables });
  expect([identity.tls?.identity?.cert.path, identity.credentials]).toEqual([certificate, credentials]);
});

it.each([{ token: undefined }, { password: 'p' }, { user: 'ada', password: 'p', token: 't' }])(
  'the options %p are rejected, and do not fall back to root',
  (options) => expect(() => identityOf(options as ConnectOptions, ENVIRONMENT)).toThrow('give one'),
);

it('an empty SYNOD_TOKEN does not fall back to root', () => {
  expect(() => identityOf({}, { ...ENVIRONMENT, SYNOD_TOKEN: '' })).toThrow('SYNOD_TOKEN is empty');
});

it('secrets from the environment are not sent without TLS', () => {
  expect(identityOf({ endpoints: ['other:2379'] }, { SYNOD_TOKEN: 't' }).credentials).toBeUndefined();
});

it('the local certificates are used only if the launcher has saved a secure cluster', async () => {
  const working = mkdtempSync(path.join(tmpdir(), 'synod-identity-'));
  const folder = path.join(working, '.synod');
  const certsDir = certsDirOf(folder);
  const cwd = jest.spyOn(process, 'cwd').mockReturnValue(working);
  const plan = planCluster(DEFAULT_SHAPE, fixedPorts(27_000));
  try {
    mkdirSync(folder);
    await savePlan(folder, { processes: [] });
    expect(identityOf({}, {}).tls).toBeUndefined();
    await savePlan(folder, { ...plan, security: { certsDir, jobFolders: [] } });
    expect(identityOf({}, {}).tls?.ca?.path).toBe(path.join(certsDir, 'ca.pem'));
    const SYNOD_ENDPOINTS = addressesOf(plan, 'consensus').join();
    expect(localCluster()?.endpoints.join()).toBe(SYNOD_ENDPOINTS);
    expect(identityOf({}, { SYNOD_ENDPOINTS }).tls?.ca?.path).toBe(path.join(certsDir, 'ca.pem'));
    expect(identityOf({ endpoints: ['other:2379'] }, {}).tls).toBeUndefined();
  } finally {
    cwd.mockRestore();
    rmSync(working, { recursive: true });
  }
});
