import { noProbes, silentLog } from '@synod/runtime';
import { SteppedTime } from '@synod/runtime/testing';
import { Fitness } from './fitness';

it('a heartbeat from before the first update starts no probe, and a later one does', () => {
  const time = new SteppedTime();
  const probe = jest.fn(() => Promise.resolve(true));
  const fitness = new Fitness(
    { clock: time, timers: time, log: silentLog, probes: noProbes },
    {
      nodeId: 'n1',
      groups: new Map(),
      electionTimeoutUs: 1_000_000,
      syncTime: { us: 0, stalledUs: 0 },
      room: { lacks: () => undefined },
      health: { patienceUs: 0 },
      peers: () => ['n2'],
      heardAs: () => 'disk',
    },
    { probe },
  );
  fitness.received('n2', { unfit: true });
  expect(probe).not.toHaveBeenCalled();
  fitness.update();
  fitness.received('n2', { unfit: true });
  expect(probe).toHaveBeenCalledWith({ kind: 'oracle' });
  fitness.stop();
});
