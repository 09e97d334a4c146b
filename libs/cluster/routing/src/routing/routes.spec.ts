import type { NodeRegistration } from '@synod/metadata';
import { ManualTime } from '@synod/metadata/testing';
import { type Channels, type ErrorKind, onAbort, silentLog, SynodError } from '@synod/runtime';
import { type RoutePorts, Routes } from './routes';

const SECOND_US = 1_000_000;
const NODE = 's1:1';
const VIA = { c1: 's1:1 via c1:1', c2: 's1:1 via c2:1' };

const registration = (service: NodeRegistration['service'], nodeId: string): NodeRegistration => ({
  service,
  nodeId,
  incarnation: '',
  address: `${nodeId}:1`,
});

/** Routes to one storage node. A probe of an address without an entry in `answers` gets no answer. */
function bench(answers: Record<string, 'ok' | ErrorKind>, ports: Partial<RoutePorts> = {}) {
  const time = new ManualTime();
  const probed: string[] = [];
  const changes: string[] = [];
  let nodes = [registration('consensus', 'c1'), registration('consensus', 'c2'), registration('storage-shard', 's1')];
  let directoryChanged = (): void => undefined;
  const callUnary: Channels['callUnary'] = (address, _method, _request, { deadlineMs, signal }) =>
    new Promise((resolve, reject) => {
      probed.push(address);
      const answer = answers[address];
      const end = (): void =>
        answer === 'ok' ? resolve({} as never) : reject(new SynodError(answer ?? 'unavailable', address));
      onAbort(signal, time.after(answer === undefined ? deadlineMs * 1_000 : 1_000, end));
    });
  const routes = new Routes(
    { clock: time, timers: time, log: silentLog, channels: { callUnary } as Channels, ...ports },
    {
      candidates: (service) => nodes.filter((node) => service === undefined || node.service === service),
      onChange: (listener) => {
        directoryChanged = listener;
        return () => undefined;
      },
    },
  );
  routes.onChange((address) => void changes.push(routes.to(address)));
  directoryChanged();
  const unregister = (nodeId: string): void => {
    nodes = nodes.filter((node) => node.nodeId !== nodeId);
    directoryChanged();
  };
  const check = async (): Promise<void> => {
    routes.suspect(NODE);
    await time.advance(2 * SECOND_US);
  };
  return { time, routes, probed, changes, unregister, check };
}

it('a node that answers directly is probed once, however many calls have failed', async () => {
  const { routes, probed, check } = bench({ [NODE]: 'ok', [VIA.c1]: 'ok' });
  routes.suspect(NODE);
  await check();
  expect([probed, routes.to(NODE), routes.broken()]).toEqual([[NODE], NODE, []]);
});

it.each([undefined, 'unavailable'] as const)('a node whose direct probe ends as %s is relayed', async (direct) => {
  const { routes, changes, check } = bench({ ...(direct && { [NODE]: direct }), [VIA.c2]: 'ok' });
  await check();
  expect(changes).toEqual([VIA.c2]);
  expect(routes.broken()).toEqual([{ service: 'storage-shard', nodeId: 's1', via: 'c2' }]);
});

it('an application is told both ends of a relay', async () => {
  const warnings: string[] = [];
  await bench({ [VIA.c2]: 'ok' }, { warn: (_name, text) => void warnings.push(text) }).check();
  expect(warnings).toEqual([expect.stringMatching(/^s1 at s1:1 cannot be reached directly, so c2 relays/)]);
});

it('a node that starts during the check is not relayed', async () => {
  const answers: Record<string, 'ok' | ErrorKind> = { [NODE]: 'unavailable', [VIA.c1]: 'ok' };
  const { routes, time, changes } = bench(answers);
  routes.suspect(NODE);
  answers[NODE] = 'ok';
  await time.advance(2 * SECOND_US);
  expect([changes, routes.broken()]).toEqual([[], []]);
});

it('a node that is down keeps its direct address, and is forgotten with its registration', async () => {
  const { routes, time, probed, changes, unregister } = bench({});
  routes.suspect(NODE);
  await time.advance(8 * SECOND_US);
  expect([changes, routes.broken()]).toEqual([[], [{ service: 'storage-shard', nodeId: 's1' }]]);
  unregister('s1');
  probed.length = 0;
  await time.advance(60 * SECOND_US);
  expect([probed, routes.broken()]).toEqual([[], []]);
});

it("a refusal proves a direct link, but a member's refusal proves no relay", async () => {
  const old = bench({ [NODE]: 'unimplemented', [VIA.c1]: 'ok' });
  await old.check();
  const refusing = bench({ [NODE]: 'unavailable', [VIA.c1]: 'overloaded', [VIA.c2]: 'permission-denied' });
  await refusing.check();
  expect([old.routes.broken(), refusing.routes.to(NODE)]).toEqual([[], NODE]);
});

it('a relay stays while the link is broken, and ends when the link works', async () => {
  const answers: Record<string, 'ok' | ErrorKind> = { [VIA.c2]: 'ok' };
  const { time, changes, check } = bench(answers);
  await check();
  answers[VIA.c1] = 'ok';
  await time.advance(60 * SECOND_US);
  answers[NODE] = 'ok';
  await time.advance(11 * SECOND_US);
  expect(changes).toEqual([VIA.c2, NODE]);
});

it('another member takes over from a relay that fails, even during a check of the direct link', async () => {
  const answers: Record<string, 'ok' | ErrorKind> = { [VIA.c2]: 'ok' };
  const { time, changes, check } = bench(answers);
  await check();
  await time.advance(4 * SECOND_US);
  Object.assign(answers, { [VIA.c1]: 'ok', [VIA.c2]: 'unavailable' });
  await check();
  expect(changes).toEqual([VIA.c2, VIA.c1]);
});

it('a member that has lost its registration still relays', async () => {
  const { routes, unregister, check } = bench({ [VIA.c2]: 'ok' });
  unregister('c2');
  await check();
  expect(routes.to(NODE)).toBe(VIA.c2);
});

it('a node is hidden if most members cannot connect to it, but not if they refuse to relay', async () => {
  const isHidden = (answers: Parameters<typeof bench>[0]): Promise<boolean> => {
    const { routes, time } = bench(answers);
    return time.until(routes.isHiddenFromMembers(registration('storage-shard', 's1')));
  };
  expect(await isHidden({ [NODE]: 'ok', [VIA.c1]: 'unavailable' })).toBe(true);
  expect(await isHidden({ [VIA.c1]: 'ok' })).toBe(false);
  expect(await isHidden({ [VIA.c1]: 'permission-denied', [VIA.c2]: 'unimplemented' })).toBe(false);
});

it('a process is cut off if most members do not answer it directly', async () => {
  const isCutOff = (answers: Parameters<typeof bench>[0]) => {
    const { routes, time } = bench(answers);
    return time.until(routes.isCutOffFromMembers());
  };
  expect(await isCutOff({ [NODE]: 'ok', [VIA.c1]: 'ok' })).toBe(true);
  expect(await isCutOff({ 'c1:1': 'ok' })).toBe(false);
  expect(await isCutOff({ 'c1:1': 'unimplemented', 'c2:1': 'permission-denied' })).toBe(false);
});

it('a route is lacking from the first silence of a node until a member reaches it', async () => {
  const answers: Record<string, 'ok'> = {};
  const { routes, time } = bench(answers);
  routes.suspect(NODE);
  const seen = [routes.lacksRoute];
  for (const seconds of [1, 5]) {
    await time.advance(seconds * SECOND_US);
    seen.push(routes.lacksRoute);
  }
  answers[VIA.c1] = 'ok';
  await time.advance(10 * SECOND_US);
  expect([...seen, routes.lacksRoute]).toEqual([false, true, true, false]);
});

it('a client behind a tunnel probes nothing, and neither does a closed one', async () => {
  const tunnelled = bench({}, { isTunnelled: true });
  await tunnelled.check();
  const closed = bench({ [VIA.c1]: 'ok' });
  await closed.check();
  closed.routes.close();
  closed.probed.length = 0;
  await closed.check();
  await closed.time.advance(60 * SECOND_US);
  expect([tunnelled.probed, closed.probed]).toEqual([[], []]);
});
