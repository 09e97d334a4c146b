import { readConfig } from './config';

const argv = ['--node-id', 's1', '--data-dir', '/tmp/s1', '--consensus', '127.0.0.1:2379,127.0.0.1:2389'];

it('listens on loopback for clients and peers, and advertises where it listens, unless told otherwise', () => {
  expect(readConfig({ argv, env: {} })).toMatchObject({
    listen: '127.0.0.1:2500',
    advertise: '127.0.0.1:2500',
    peerListen: '127.0.0.1:2600',
    peerAdvertise: '127.0.0.1:2600',
    consensus: ['127.0.0.1:2379', '127.0.0.1:2389'],
  });
  const abroad = ['--listen', '0.0.0.0:2500', '--insecure-listen', '--peer-advertise', 'db1.example:2600'];
  expect(readConfig({ argv: [...argv, ...abroad], env: { SYNOD_ADVERTISE: 'db1.example:2500' } })).toMatchObject({
    advertise: 'db1.example:2500',
    peerAdvertise: 'db1.example:2600',
  });
});

it('reads the zone and the weight', () => {
  expect(readConfig({ argv: [...argv, '--zone', 'rack-1', '--weight', '1.5'], env: {} })).toMatchObject({
    zone: 'rack-1',
    weight: 1.5,
  });
});

it.each([
  [['--cache-size', '512MiB'], { SYNOD_MEMORY_MB: '256' }, 512 << 20],
  [[], { SYNOD_CACHE_SIZE: '1.5GB' }, 1.5e9],
  [[], { SYNOD_MEMORY_MB: '2048' }, 584 << 20],
])('with %j and %j, the cache has %i bytes', (flags, env, bytes) => {
  expect(readConfig({ argv: [...argv, ...flags], env }).cacheBytes).toBe(bytes);
});

it.each([
  [['--cache-size', '512'], {}, /--cache-size "512".*such as 512MiB/],
  [['--weight', '0'], {}, /--weight "0".*from 0.01 to 100/],
  [['--peer-listen', '0.0.0.0:2600'], {}, /--peer-listen 0\.0\.0\.0:2600 .*--insecure-listen/],
  [['--listen', 'nowhere'], {}, /--listen "nowhere"/],
  [[], { SYNOD_PEER_ADVERTISE: 'x' }, /SYNOD_PEER_ADVERTISE/],
  [['--shards', '64'], {}, /unknown argument --shards/],
])('refuses %j with %j, naming the culprit', (flags, env, message) => {
  expect(() => readConfig({ argv: [...argv, ...flags], env })).toThrow(message);
});
