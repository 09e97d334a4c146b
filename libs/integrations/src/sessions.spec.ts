import { inMemory, type MemoryCollections } from '@synod/sdk/testing';
import { Sessions } from './sessions';

const [SOON, LATER] = [new Date('2030-01-01'), new Date('2031-01-01')];
const sessionsOf = ({ synod }: MemoryCollections): Sessions => new Sessions(Promise.resolve(synod), 's/', 5_000, {});
const until = (expires: Date | null, user = 'ada') => ({ cookie: { expires }, user });

it(
  'a touch moves the end of the key and of the cookie, and keeps the data of another request',
  inMemory(async (client) => {
    const sessions = sessionsOf(client);
    await sessions.put('1', until(SOON, 'new'));
    expect(await client.synod.kv.getEntry('s/1')).toMatchObject({ expiresAt: SOON });
    await sessions.touch('1', until(LATER, 'old'));
    expect(await sessions.get('1')).toEqual({ cookie: { expires: LATER.toISOString() }, user: 'new' });
  }),
);

it(
  'a session that was deleted comes back by neither a touch nor a replacement',
  inMemory(async (client) => {
    const sessions = sessionsOf(client);
    await sessions.put('1', until(SOON));
    await sessions.replace('1', until(LATER, 'bob'));
    expect(await sessions.get('1')).toEqual({ cookie: { expires: LATER.toISOString() }, user: 'bob' });
    await sessions.delete('1');
    await sessions.touch('1', until(LATER));
    await sessions.replace('1', until(LATER));
    expect(await sessions.get('1')).toBeUndefined();
  }),
);

it(
  'a cookie without an end stays so, and its key has the default lifetime',
  inMemory(async (client) => {
    const sessions = sessionsOf(client);
    await sessions.put('1', until(null));
    await sessions.touch('1', until(null));
    const sent = client.requests.flatMap((request) => (request.kind === 'mutate' ? request.mutations : []));
    expect(sent).toMatchObject([{ ttlMs: 5_000 }, { kind: 'renew', ttlMs: 5_000 }]);
    expect(await sessions.get('1')).toEqual(until(null));
  }),
);

it.each([
  [new Date(0), 1970],
  [new Date('9999-12-31'), 2100],
])('a cookie that ends at %p gets a deadline that the store accepts', (expires, year) =>
  inMemory(async (client) => {
    await sessionsOf(client).put('1', until(expires));
    const stored = (await client.synod.kv.getEntry('s/1'))?.expiresAt?.getUTCFullYear() ?? NaN;
    expect(Math.min(stored, 2100)).toBe(year);
  })(),
);

it(
  'all, count and clear concern only the prefix',
  inMemory(async (client) => {
    const sessions = sessionsOf(client);
    await Promise.all([sessions.put('1', until(null)), sessions.put('2', until(null)), client.synod.kv.put('s', '')]);
    expect([await sessions.count(), await sessions.all()]).toMatchObject([2, [{ id: '1', user: 'ada' }, { id: '2' }]]);
    await sessions.clear();
    expect([await sessions.count(), await client.synod.kv.get('s')]).toEqual([0, '']);
  }),
);
