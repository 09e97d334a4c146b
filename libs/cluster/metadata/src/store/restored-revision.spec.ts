import { revisionAfterRestore } from './restored-revision';

const NOW_MS = Date.UTC(2027, 0, 1);

it('a second restore of one backup goes on above a day of the first', () => {
  const afterADay = revisionAfterRestore(20n, NOW_MS) + 100_000n * 86_400n;
  expect(revisionAfterRestore(20n, NOW_MS + 86_400_000)).toBeGreaterThan(afterADay);
});

it('a clock that is behind still leaves a margin above the saved revision', () => {
  const saved = revisionAfterRestore(20n, NOW_MS);
  expect(revisionAfterRestore(saved, 0)).toBe(saved + 1_000_000_000n);
});
