import { ManualTime } from '@synod/metadata/testing';
import { ReadGate } from './read-gate';

// Invariant `read-after-its-round-began`.
it('a read that arrives during a read barrier waits for the next barrier', async () => {
  const time = new ManualTime();
  const ends: (() => void)[] = [];
  const barrier = () => new Promise<void>((end) => ends.push(end));
  const gate = new ReadGate(time, barrier, () => 0);
  const passed: string[] = [];
  for (const read of ['early', 'late']) {
    void gate.pass().then(() => passed.push(read));
    await time.advance(100_000);
  }
  ends[0]?.();
  await time.advance(100_000);
  expect(passed).toEqual(['early']);
  ends[1]?.();
  await time.advance(100_000);
  expect(passed).toEqual(['early', 'late']);
});
