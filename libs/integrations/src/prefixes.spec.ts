import { inMemory } from '@synod/sdk/testing';
import { SynodRateLimitStore } from './express-rate-limit';
import { SynodKeyvStore } from './keyv';

it(
  'a connection refuses a store whose keys another would clear',
  inMemory(async (client) => {
    const { synod } = client;
    const cache = new SynodKeyvStore(synod, { prefix: 'app/cache/' });
    for (const prefix of ['app/', 'app/cache/', 'app/cache/hits/'])
      expect(() => new SynodRateLimitStore(synod, { prefix })).toThrow('overlaps "app/cache/" of a SynodKeyvStore');
    await cache.set('k', 'v');
    await new SynodRateLimitStore(synod, { prefix: 'app/hits/' }).resetAll();
    await new SynodRateLimitStore(client.connect('other'), { prefix: 'app/' }).resetAll();
    expect(await new SynodKeyvStore(synod, { prefix: 'app/cache/' }).get('k')).toBe('v');
  }),
);

it.each([
  { windowMs: 1_000, limit: 100 },
  { windowMs: 60_000, limit: 5 },
])('a limiter with %j cannot count in the windows of another', (other) =>
  inMemory(async ({ synod }) => {
    const [first, second] = [new SynodRateLimitStore(synod), new SynodRateLimitStore(synod)];
    first.init({ windowMs: 60_000, limit: 100 });
    expect(() => second.init(other)).toThrow('its own prefix');
    await expect(second.increment('ada')).rejects.toThrow('its own prefix');
    expect(await first.increment('ada')).toMatchObject({ totalHits: 1 });
  })(),
);

it(
  'a store that two instances of Keyv 5 share refuses to clear',
  inMemory(async ({ synod }) => {
    const store = new SynodKeyvStore(synod);
    for (const namespace of ['first', 'second']) store.namespace = namespace;
    await store.set('second:k', 'v');
    await expect(store.clear()).rejects.toThrow('give each Keyv its own');
    expect(await store.get('second:k')).toBe('v');
  }),
);
