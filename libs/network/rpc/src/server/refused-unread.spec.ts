import { Scheduler, SHED, silentLog } from '@synod/runtime';
import { DEFAULT_RPC_LIMITS } from '../limits';
import { noObserver } from '../observer';
import { CallGate } from './call-gate';
import type { IncomingCall } from './incoming-call';

it('a standing queue refuses the listed methods of its own connection before their handlers run', async () => {
  let nowUs = 0;
  const timers = { after: () => () => undefined };
  const scheduler = new Scheduler({ clock: { monotonicUs: () => nowUs, wallMs: () => 0 }, timers, log: silentLog });
  const refusedUnread = { lanes: new Map([['/KV/Txn', ['write'] as const]]), error: SHED };
  const gate = new CallGate(DEFAULT_RPC_LIMITS, silentLog, noObserver, jest.fn(), 'explicit', undefined, [], {
    scheduler,
    refusedUnread,
  });
  const runs = async (peer: string, method: string) => {
    const call = { peer, deadlineAtMs: Infinity, metadata: jest.fn(), onClosed: jest.fn() } as unknown as IncomingCall;
    const handler = jest.fn(() => Promise.resolve());
    await gate.run(call, { method, stream: false, exempt: false, deadlineMsMax: Infinity }, handler);
    return handler.mock.calls.length > 0;
  };
  const write = { lane: 'write', bytes: 4 << 20, flow: 'flood', patienceUs: 7e6, isAbandoned: () => false } as const;
  for (let count = 0; count < 2; count++) scheduler.admit(write, { start: jest.fn(), refuse: jest.fn() });
  expect(await runs('flood', '/KV/Txn')).toBe(true);
  nowUs = 4e6;
  expect([await runs('flood', '/KV/Txn'), await runs('flood', '/KV/Range'), await runs('other', '/KV/Txn')]).toEqual([
    false,
    true,
    true,
  ]);
});
