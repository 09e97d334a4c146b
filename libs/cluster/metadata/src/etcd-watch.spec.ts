import type { Member } from './etcd-member';
import type { EtcdSession } from './etcd-session';
import { EtcdWatches } from './etcd-watch';
import { ManualTime } from './testing';

it('observes the member anew for each watch, until the watch is confirmed or the stream ends', () => {
  const time = new ManualTime();
  let observers = 0;
  let receive: ((response: object) => void) | undefined;
  const openStream = (_address: string, _method: unknown, handler: { receive: (response: object) => void }) => {
    ({ receive } = handler);
    return { send: () => true, close: () => undefined };
  };
  const observe = () => {
    observers++;
    return () => void observers--;
  };
  const member = { ports: { channels: { openStream }, timers: time }, observe, heard: () => undefined };
  const watches = new EtcdWatches({
    timers: time,
    session: {} as EtcdSession,
    failover: (_signal, serve) => serve(member as unknown as Member),
  });
  const add = () =>
    watches.add({ key: Buffer.from('k'), startRevision: 0n }, { events: () => undefined, compacted: () => undefined });

  add();
  receive?.({ created: true, watchId: '0', compactRevision: '0', events: [] });
  expect(observers).toBe(1);
  add();
  expect(observers).toBe(2);
  watches.close();
  expect(observers).toBe(0);
});
