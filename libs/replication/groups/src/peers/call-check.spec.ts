import { SteppedTime } from '@synod/runtime/testing';
import { CallCheck } from './call-check';

const SECOND_US = 1_000_000;

function bench() {
  const time = new SteppedTime();
  const peer = { answers: false, isResponsive: true, checks: 0 };
  const check = new CallCheck(time, {
    answers: () => {
      peer.checks++;
      return Promise.resolve(peer.answers);
    },
    isResponsive: () => peer.isResponsive,
  });
  return { time, peer, check };
}

it('a peer that sends heartbeats but answers no call is checked until it answers', async () => {
  const { time, peer, check } = bench();
  check.suspect('c2');
  await time.pass(3 * SECOND_US);
  expect([check.cannotCall('c2'), check.cannotCall('c3')]).toEqual([true, false]);
  peer.answers = true;
  await time.pass(2 * SECOND_US);
  const { checks } = peer;
  await time.pass(3 * SECOND_US);
  expect([check.cannotCall('c2'), peer.checks]).toEqual([false, checks]);
});

it('a silent peer is left to the election', async () => {
  const { time, peer, check } = bench();
  peer.isResponsive = false;
  check.suspect('c2');
  await time.pass(SECOND_US);
  expect([check.cannotCall('c2'), peer.checks]).toEqual([false, 0]);
});
