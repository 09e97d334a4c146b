import type { Member } from './etcd-member';
import type { EtcdSession } from './etcd-session';
import { EtcdWatches } from './etcd-watch';
import { ManualTime } from './testing';

const SECOND_US = 1_000_000;

/** A stream with one confirmed watch, at a member that never counts as silent. */
async function bench() {
  const time = new ManualTime();
  const close = jest.fn();
  let receive: ((response: object) => void) | undefined;
  const openStream = (_address: string, _method: unknown, handler: { receive: (response: object) => void }) => {
    ({ receive } = handler);
    return { send: () => true, close };
  };
  const member = {
    ports: { channels: { openStream }, timers: time },
    observe: () => () => undefined,
    heard: () => undefined,
  };
  const watches = new EtcdWatches({
    timers: time,
    session: { mayRenewAfter: () => false } as unknown as EtcdSession,
    failover: (_signal, serve) => serve(member as unknown as Member),
  });
  const add = () =>
    watches.add({ key: Buffer.from('k'), startRevision: 0n }, { events: () => undefined, compacted: () => undefined });
  const answerAfter = async (seconds: number, response: object) => {
    await time.advance(seconds * SECOND_US);
    receive?.({ watchId: '0', compactRevision: '0', events: [], ...response });
  };
  add();
  await answerAfter(0, { created: true });
  return { add, answerAfter, close };
}

it('leaves a member that confirms no new watch, although it answers an older one', async () => {
  const { add, answerAfter, close } = await bench();
  add();
  await answerAfter(3, {});
  add();
  expect(close).not.toHaveBeenCalled();
  await answerAfter(1, {});
  expect(close).toHaveBeenCalledTimes(1);
});

it('stays with a member that confirms one watch after another', async () => {
  const { add, answerAfter, close } = await bench();
  const ids = ['1', '2', '3'];
  ids.forEach(add);
  for (const watchId of ids) await answerAfter(3, { created: true, watchId });
  await answerAfter(60, {});
  expect(close).not.toHaveBeenCalled();
});

it('waits for a confirmation behind the fragments of a large revision', async () => {
  const { add, answerAfter, close } = await bench();
  add();
  for (let count = 0; count < 3; count++) await answerAfter(3, { fragment: true });
  expect(close).not.toHaveBeenCalled();
  await answerAfter(4, {});
  expect(close).toHaveBeenCalledTimes(1);
});
