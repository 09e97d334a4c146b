import type { EtcdCoordination, WatchHandler } from '@synod/metadata';
import { follow } from './ranges';

/** Resumes a watch that has seen revision 9 at a member with revision 4. Returns the error that the watch reports. */
async function resumeBehind(clusterRevision: number): Promise<string | undefined> {
  let inner: WatchHandler | undefined;
  const etcd = {
    watch: (_: unknown, handler: WatchHandler) => {
      inner = handler;
      return () => undefined;
    },
    send: () => Promise.resolve({ range: { header: { revision: clusterRevision } } }),
  } as unknown as EtcdCoordination;
  let reported: string | undefined;
  const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('b'), startRevision: 3n };
  const ignore = (): void => undefined;
  follow(
    etcd,
    range,
    { clusterId: 'c', revision: 2n },
    { events: ignore, compacted: ignore, refused: ({ message }) => (reported = message) },
  );
  inner?.events([], 9n);
  inner?.started?.({ clusterId: 'c', revision: 4n });
  await new Promise((resolve) => setImmediate(resolve));
  return reported;
}

it('a watch goes on at a member that only lags', async () => {
  expect(await resumeBehind(9)).toBeUndefined();
});

it('a watch fails if its cluster was set back', async () => {
  expect(await resumeBehind(8)).toContain('another history');
});
