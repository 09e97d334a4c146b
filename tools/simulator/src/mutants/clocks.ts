import type { Mutant } from './mutant';

const MAJORITY = 'libs/cluster/metadata/src/majority-time.ts';
const ORACLE = 'libs/cluster/metadata/src/oracle.ts';
const ORACLE_SPEC = 'libs/cluster/metadata/src/oracle.spec.ts';
const MEMBER = 'apps/consensus/src/cluster/member-clocks.ts';
const MEMBER_SPEC = 'apps/consensus/src/cluster/member-clocks.spec.ts';
const FUTURE = 'libs/store-client/src/transactions/future-times.ts';
const FUTURE_SPEC = 'libs/store-client/src/transactions/future-times.spec.ts';

export const CLOCK_MUTANTS: readonly Mutant[] = [
  {
    name: 'oracle-trusts-its-own-clock',
    area: 'lasting',
    breaks: "A member's own clock counts only if a majority agrees with it.",
    file: MAJORITY,
    find: 'if (nearCount >= majorityOf(clocks)) return ownMs;',
    replace: 'if (nearCount >= 1) return ownMs;',
  },
  {
    name: 'time-ignores-a-common-step',
    area: 'lasting',
    breaks: 'The time follows the clocks when a majority steps ahead.',
    file: MEMBER,
    find: 'const timeMs = majorityMs(clocks, expectedMs);',
    replace: 'const timeMs = expectedMs;',
  },
  {
    name: 'disagreement-takes-the-own-clock',
    area: 'lasting',
    breaks: 'Without an agreement, the time goes on from the last one.',
    file: MEMBER,
    find: 'const timeMs = majorityMs(clocks, expectedMs);',
    replace: 'const timeMs = majorityMs(clocks, clocks.ownMs);',
  },
  {
    name: 'own-jump-moves-the-time',
    area: 'lasting',
    breaks: 'A jump of the own clock between two heartbeats does not move the time.',
    file: MEMBER,
    find: '<= JUMP_MS) return',
    replace: '< Infinity) return',
  },
  {
    name: 'time-is-known-too-soon',
    area: 'lasting',
    breaks: 'A member knows the time only when it has heard a majority.',
    file: MEMBER,
    find: 'if (clocks.heardCount < majorityOf(clocks)) return false;',
    replace: '',
    test: { file: MEMBER_SPEC, title: 'a member does not know the time before it has heard a majority' },
  },
  {
    name: 'oracle-starts-without-the-time',
    area: 'lasting',
    breaks: 'The oracle takes over only when it knows the time.',
    file: ORACLE,
    find: 'if (!time.settle(reachedMs)) return this.retakeAfter(SETTLE_PAUSE_US);',
    replace: 'time.settle(reachedMs);',
    test: { file: ORACLE_SPEC, title: 'takes over only when it knows the time' },
  },
  {
    name: 'time-goes-back-with-the-clocks',
    area: 'lasting',
    breaks: "The oracle's time goes on from its highest point when the clocks step back.",
    file: ORACLE,
    find: 'if (wallMs >= slowedMs) {',
    replace: 'if (false) {',
    test: { file: ORACLE_SPEC, title: 'follows clocks that step ahead, and goes on at half speed when they step back' },
  },
  {
    name: 'oracle-hides-its-lead',
    area: 'lasting',
    breaks: 'The oracle tells its callers how far it is ahead of the clocks.',
    file: ORACLE,
    find: 'return aheadMs > LEAD_MAX_MS ? aheadMs : undefined;',
    replace: 'return undefined;',
  },
  {
    name: 'passed-deadline-is-acknowledged',
    area: 'lasting',
    breaks: "A time that the caller means for the future is refused if the cluster's time has passed it.",
    file: FUTURE,
    find: 'return timeMs - Math.min(callerMs, majorityMs) > EARLY_MS_MAX;',
    replace: 'return false;',
    test: { file: FUTURE_SPEC, title: 'a time is early if the cluster has passed it, but a clock has not' },
  },
  {
    name: 'early-deadline-is-acknowledged',
    area: 'lasting',
    breaks: "A time is refused if the cluster's time will reach it before the clocks do.",
    file: FUTURE,
    find: 'return timeMs - majorityMs - waitMs > EARLY_MS_MAX;',
    replace: 'return false;',
    test: { file: FUTURE_SPEC, title: 'a time is early until the clocks have caught up with the cluster' },
  },
];
