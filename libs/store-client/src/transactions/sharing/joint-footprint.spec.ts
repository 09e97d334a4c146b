import type { Footprint, Write } from '@synod/messages';
import { JointFootprint } from './joint-footprint';

const key = Buffer.from('k');
const put = (text: string): Write => ({ key, value: Buffer.from(text) });
const increment = (by: number, ttlMs?: number): Write => ({ key, value: undefined, by, ttlMs });
const only = (...writes: Write[]): Footprint => ({ reads: [], ranges: [], writes });

/** Returns the writes that stand for two transactions; undefined if the second is refused. */
function joined(first: Write, second: Write): readonly Write[] | undefined {
  const joint = new JointFootprint();
  joint.add(only(first));
  const other = { key: Buffer.from('a'), value: undefined };
  if (joint.add(only(other, second))) return joint.footprint().writes.slice(1);
  expect(joint.footprint().writes).toEqual([first]);
  return undefined;
}

describe('a joint footprint', () => {
  it('keeps the last value of a key, and the sum of increments', () => {
    expect(joined(put('1'), put('2'))).toEqual([put('2')]);
    expect(joined(increment(-1, 5), increment(-2, 5))).toEqual([increment(-3, 5)]);
  });

  it('refuses a write that could hide the failure of an increment', () => {
    expect(joined(increment(1), put('2'))).toBeUndefined();
    expect(joined(put('text'), increment(1))).toBeUndefined();
    expect(joined(increment(1), increment(-1))).toBeUndefined();
    expect(joined(increment(Number.MAX_SAFE_INTEGER), increment(1))).toBeUndefined();
  });

  it('refuses increments with different times to live', () => {
    expect(joined(increment(1), increment(1, 5))).toBeUndefined();
  });

  it('stays within a mebibyte', () => {
    const joint = new JointFootprint();
    const added = Array.from({ length: 4 }, () => joint.add(only(put('x'.repeat(400_000)))));
    expect(added).toEqual([true, true, false, false]);
  });
});
