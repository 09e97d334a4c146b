import { SteppedTime } from '@synod/runtime/testing';
import { CallCheck } from './call-check';

const SECOND_US = 1_000_000;

function bench() {
  const time = new SteppedTime();
  const member = { answers: false, isResponsive: true, checks: 0 };
  const check = new CallCheck(time, {
    answers: () => {
      member.checks++;
      return Promise.resolve(member.answers);
    },
    isResponsive: () => member.isResponsive,
  });
  return { time, member, check };
}

it('a member that sends heartbeats but answers no call is checked until it answers', async () => {
  const { time, member, check } = bench();
  check.suspect('c2');
  await time.pass(3 * SECOND_US);
  expect([check.cannotCall('c2'), check.cannotCall('c3')]).toEqual([true, false]);
  member.answers = true;
  await time.pass(2 * SECOND_US);
  const { checks } = member;
  await time.pass(3 * SECOND_US);
  expect([check.cannotCall('c2'), member.checks]).toEqual([false, checks]);
});

it('a silent member is left to the election', async () => {
  const { time, member, check } = bench();
  member.isResponsive = false;
  check.suspect('c2');
  await time.pass(SECOND_US);
  expect([check.cannotCall('c2'), member.checks]).toEqual([false, 0]);
});
