import { SynodError } from '@synod/runtime';
import { inMemory } from '../testing/memory-collections';

const [SOON, LATER] = [new Date('2030-01-01T00:00:00.001Z'), new Date('2031-01-01')];

it(
  'deleteIfExists tells exactly one of several callers that the key existed',
  inMemory(async ({ synod: { kv } }) => {
    await kv.put('k', '');
    expect(await Promise.all([kv.deleteIfExists('k'), kv.deleteIfExists('k')])).toEqual([true, false]);
    expect(await kv.get('k')).toBeUndefined();
  }),
);

it(
  'a put and a renewal give a key exactly their deadline',
  inMemory(async ({ synod: { kv } }) => {
    await kv.put('k', 'v', { expiresAt: SOON });
    expect(await kv.getEntry('k')).toMatchObject({ expiresAt: SOON });
    expect(await kv.renew('k', { expiresAt: LATER })).toBe(true);
    expect(await kv.getEntry('k')).toMatchObject({ value: 'v', expiresAt: LATER });
    expect(await kv.renew('missing', { expiresAt: LATER })).toBe(false);
  }),
);

it(
  'incrementEntry returns the sum with the version and the deadline that the key has',
  inMemory(async ({ synod: { kv } }) => {
    await kv.incrementEntry('n', 2, { expiresAt: SOON });
    const counter = await kv.incrementEntry('n', 3, { expiresAt: LATER });
    expect(counter).toEqual({ value: 5, version: (await kv.getEntry('n'))?.version, expiresAt: SOON });
    expect(await kv.incrementEntry('permanent')).toMatchObject({ value: 1, expiresAt: undefined });
  }),
);

it(
  'deleteIfExists and incrementEntry stay in their namespace',
  inMemory(async (client) => {
    const { kv } = client.connect('staging');
    await client.synod.kv.put('n', '7');
    expect([await kv.deleteIfExists('n'), (await kv.incrementEntry('n')).value]).toEqual([false, 1]);
  }),
);

it(
  'a deleteRange that fails halfway reports an unknown outcome, and the next one does the rest',
  inMemory(async (client) => {
    const { kv } = client.synod;
    for (const key of 'abcdef') await kv.put(`k/${key}`, '');
    let endOutage: (() => void) | undefined;
    const onProgress = (): void => void (endOutage ??= client.beginOutage());
    await expect(kv.deleteRange('k/', { onProgress })).rejects.toMatchObject({ kind: 'outcome-unknown' });
    endOutage?.();
    expect(await kv.deleteRange('k/')).toBeGreaterThan(0);
    expect(await kv.entries('k/').toArray()).toEqual([]);
  }, 2),
);

it(
  'a watch throws if a shard reports disputed rows',
  inMemory(async ({ synod }) => {
    const watch = synod.kv.watch('k');
    await watch.ready;
    const { router } = synod.store;
    const send = router.send.bind(router);
    jest
      .spyOn(router, 'send')
      .mockImplementation((request, options) =>
        request.kind === 'changes'
          ? Promise.reject(new SynodError('disputed', 'the replicas differ'))
          : send(request, options),
      );
    await synod.kv.put('k', '');
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ kind: 'disputed' });
  }),
);
