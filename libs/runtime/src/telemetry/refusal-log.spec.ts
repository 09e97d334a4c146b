import { type LogFields, silentLog } from './log';
import { RefusalLog } from './refusal-log';

function aRefusalLog() {
  const lines: LogFields[] = [];
  const clock = { nowUs: 0, monotonicUs: () => clock.nowUs };
  return {
    lines,
    clock,
    refusals: new RefusalLog({ ...silentLog, warn: (_, fields = {}) => lines.push(fields) }, clock),
  };
}

it('a flood of refusals is counted in full, writes ten lines, and hides no other kind', () => {
  const { refusals, lines, clock } = aRefusalLog();
  for (let count = 0; count < 10_000; count++) refusals.note('password');
  refusals.note('certificate');
  clock.nowUs += 10_000_000;
  refusals.note('password');
  refusals.note('password');
  expect(lines.slice(10)).toEqual([
    { kind: 'certificate' },
    { kind: 'password', omitted: 9_990 },
    { kind: 'password' },
  ]);
  expect(Object.fromEntries(refusals.totals())).toEqual({ password: 10_002, certificate: 1 });
});

it('a long text from a caller is truncated', () => {
  const { refusals, lines } = aRefusalLog();
  refusals.note('password', { user: 'a'.repeat(1_000_000) });
  expect(lines[0]?.['user']).toHaveLength(200);
});
