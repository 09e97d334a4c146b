import { Probation } from './probation';

const SECOND_US = 1_000_000;

/** Records a fault, and returns the seconds until the probation ends. */
function lengthAfterFault(probation: Probation, second: number): number {
  probation.recordFault(second * SECOND_US);
  let length = 0;
  while (probation.isRunning((second + length) * SECOND_US)) length++;
  return length;
}

it('a fault during a probation restarts it, and a fault after it doubles it', () => {
  const probation = new Probation(10 * SECOND_US);
  expect(probation.isRunning(0)).toBe(false);
  expect([0, 5, 20, 45, 50].map((second) => lengthAfterFault(probation, second))).toEqual([10, 10, 20, 40, 40]);
});

it('a probation lasts ten minutes at most, and ten minutes after its end it is forgotten', () => {
  const probation = new Probation(400 * SECOND_US);
  const lengths = [0, 500, 1_200, 2_401].map((second) => lengthAfterFault(probation, second));
  expect(lengths).toEqual([400, 600, 600, 400]);
});
