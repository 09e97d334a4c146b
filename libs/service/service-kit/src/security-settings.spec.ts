import { readSecurity, type SecuritySettings } from './security-settings';
import { certsDirSetting } from './settings';

const read = (settings: Partial<SecuritySettings>) =>
  readSecurity('storage-shard', {
    nodeId: 's1',
    listen: '127.0.0.1:1',
    peerListen: '[::1]:2',
    insecureListen: false,
    ...settings,
  });

it('a node on loopback needs no certificates', () => {
  expect(read({})).toEqual({ tls: {}, notes: [] });
});

it.each([
  ['listen', '--listen'],
  ['peerListen', '--peer-listen'],
  ['httpListen', '--http-listen'],
])('%s off loopback needs --certs-dir, or --insecure-listen with a note', (name, flag) => {
  const open = { [name]: '0.0.0.0:1' };
  expect(() => read(open)).toThrow(new RegExp(`^${flag} 0.0.0.0:1 is reachable .*--certs-dir.*--insecure-listen`));
  expect(() => read({ ...open, consensusCaFile: 'ca.pem' })).toThrow('has no TLS');
  expect(read({ ...open, insecureListen: true }).notes).toEqual([expect.stringContaining(`${flag} 0.0.0.0:1`)]);
  expect(read({ ...open, certsDir: 'certs', advertise: 'm1:1', peerAdvertise: 'm1:2' })).toMatchObject({
    tls: { clients: { cluster: { port: 'client' } }, peers: { cluster: { port: 'peer' } } },
    notes: [],
  });
});

it.each(['listen', 'peerListen', 'advertise'])('a secure node refuses to advertise the wildcard in %s', (name) => {
  expect(() => read({ [name]: '0.0.0.0:1', certsDir: 'certs' })).toThrow(/^0\.0\.0\.0:1 is no address .* add --host/);
});

it.each([{ insecureListen: true }, { consensusCaFile: 'ca.pem' }, { consensusCredentials: {} }])(
  '--certs-dir excludes %j',
  (other) => {
    expect(() => read({ certsDir: 'certs', ...other })).toThrow('and --certs-dir exclude each other');
  },
);

it('an empty --certs-dir is an error, not an insecure cluster', () => {
  expect(certsDirSetting().safeParse('').success).toBe(false);
});
