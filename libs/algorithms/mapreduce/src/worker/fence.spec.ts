import { advanceFence } from './fence';

// Invariant `no-write-after-the-end`.
it('the attempt that holds a fence writes no batch after its job has ended', () => {
  const row = { holder: { epoch: 1, counter: 1 }, batches: 1, checkpoint: 'first' };
  expect(advanceFence({ open: true, row }, row, 'second').kind).toBe('write');
  expect(advanceFence({ open: false, row }, row, 'second').kind).toBe('refused');
});

// Invariant `results-are-written-once`.
it('an attempt writes no batch after a newer attempt has claimed its task', () => {
  const last = { holder: { epoch: 1, counter: 1 }, batches: 1, checkpoint: 'first' };
  const row = { ...last, holder: { epoch: 1, counter: 2 } };
  expect(advanceFence({ open: true, row }, last, 'second').kind).toBe('refused');
  expect(advanceFence({ open: true, row }, row, 'second').kind).toBe('write');
});
