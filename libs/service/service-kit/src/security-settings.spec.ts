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
  expect(read({})).toEqual({ tls: {}, warnings: [] });
});

it.each([
  ['listen', '--listen'],
  ['peerListen', '--peer-listen'],
  ['httpListen', '--http-listen'],
])('%s off loopback needs --certs-dir, or --insecure-listen with a warning', (name, flag) => {
  const open = { [name]: '0.0.0.0:1' };
  expect(() => read(open)).toThrow(new RegExp(`^${flag} 0.0.0.0:1 is reachable .*--certs-dir.*--insecure-listen`));
  expect(() => read({ ...open, consensusCaFile: 'ca.pem' })).toThrow('has no TLS');
  expect(read({ ...open, insecureListen: true }).warnings).toEqual([expect.stringContaining(`${flag} 0.0.0.0:1`)]);
  expect(read({ ...open, certsDir: 'certs' })).toMatchObject({
    tls: { clients: { cluster: { port: 'client' } }, peers: { cluster: { port: 'peer' } } },
    warnings: [],
  });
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
