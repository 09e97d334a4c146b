import { SteppedTime } from '@synod/runtime/testing';
import { Prober } from './prober';

const SECOND_US = 1_000_000;

function bench() {
  const time = new SteppedTime();
  const peer = { answers: false, isResponsive: true, checks: 0, hasFailed: false };
  const prober = new Prober(time, {
    passes: () => {
      peer.checks++;
      return Promise.resolve(peer.answers);
    },
    isResponsive: () => peer.isResponsive,
    ended: (_, hasFailed) => (peer.hasFailed = hasFailed),
  });
  return { time, peer, prober };
}

it('a peer that sends heartbeats but answers no call is checked until it answers', async () => {
  const { time, peer, prober } = bench();
  prober.start({ kind: 'peer', nodeId: 'c2' });
  await time.pass(3 * SECOND_US);
  expect(peer.hasFailed).toBe(true);
  peer.answers = true;
  await time.pass(2 * SECOND_US);
  const { checks } = peer;
  await time.pass(3 * SECOND_US);
  expect([peer.hasFailed, peer.checks]).toEqual([false, checks]);
});

it('a silent peer is left to the election', async () => {
  const { time, peer, prober } = bench();
  peer.isResponsive = false;
  prober.start({ kind: 'peer', nodeId: 'c2' });
  await time.pass(SECOND_US);
  expect([peer.hasFailed, peer.checks]).toEqual([false, 0]);
});

it('equal probes share one run, and different ones do not', () => {
  const { peer, prober } = bench();
  for (const nodeId of ['c2', 'c3', 'c2']) prober.start({ kind: 'peer', nodeId });
  for (const kind of ['members', 'oracle', 'members'] as const) prober.start({ kind });
  expect(peer.checks).toBe(4);
});
