import { Scheduler, SHED, silentLog } from '@synod/runtime';
import { DEFAULT_RPC_LIMITS } from '../limits';
import { noObserver } from '../observer';
import { CallGate } from './call-gate';
import { policyOf } from './call-policy';
import type { IncomingCall } from './incoming-call';
import { RefusedUnread } from './refused-unread';

it('a standing queue refuses the listed methods of its own connection before their handlers run', () => {
  let nowUs = 0;
  const timers = { after: () => () => undefined };
  const scheduler = new Scheduler({ clock: { monotonicUs: () => nowUs, wallMs: () => 0 }, timers, log: silentLog });
  const refusedUnread = { lanes: new Map([['/KV/Txn', ['write'] as const]]), error: SHED };
  const gate = new CallGate(DEFAULT_RPC_LIMITS, silentLog, noObserver, jest.fn(), 'explicit', undefined, {
    scheduler,
    refusedUnread,
  });
  const finish = jest.fn();
  const runs = (peer: string, method: string): boolean => {
    const call = { peer, deadlineAtMs: Infinity, finish } as unknown as IncomingCall;
    return !gate.shed(call, policyOf(method, 'unary', DEFAULT_RPC_LIMITS));
  };
  const write = { lane: 'write', bytes: 4 << 20, flow: 'flood', patienceUs: 7e6, isAbandoned: () => false } as const;
  for (let count = 0; count < 2; count++) scheduler.admit(write, { start: jest.fn(), refuse: jest.fn() });
  expect(runs('flood', '/KV/Txn')).toBe(true);
  nowUs = 4e6;
  expect([runs('flood', '/KV/Txn'), runs('flood', '/KV/Range'), runs('other', '/KV/Txn')]).toEqual([false, true, true]);
  expect(finish.mock.calls).toMatchObject([[{ details: SHED.message }]]);
  expect([...scheduler.shedding.totals.values()]).toEqual([1]);
});

it('after a standing queue, a connection may have only a short one for 5 s', () => {
  let queueAgeUs = 0;
  const refuses: Scheduler['refuses'] = ({ patienceUs }) => queueAgeUs > patienceUs / 2;
  const unread = new RefusedUnread(
    { waitingIn: () => 1, refuses },
    { lanes: new Map([['Put', ['write']]]), error: SHED },
  );
  const isRefused = (peer: string, nowMs: number, ageMs: number, leftMs = 3_000): boolean => {
    queueAgeUs = 1_000 * ageMs;
    return unread.refuses({ peer, deadlineAtMs: nowMs + leftMs }, 'Put', nowMs);
  };
  expect([isRefused('hasty', 0, 20, 100), isRefused('hasty', 0, 100)]).toEqual([true, false]);
  expect([isRefused('flood', 0, 100), isRefused('flood', 0, 600)]).toEqual([false, true]);
  expect([isRefused('flood', 4_000, 100), isRefused('flood', 4_000, 10)]).toEqual([true, false]);
  expect([isRefused('other', 4_000, 100), isRefused('flood', 5_000, 100)]).toEqual([false, false]);
});
