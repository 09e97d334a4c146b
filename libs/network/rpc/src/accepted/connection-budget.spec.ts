import { ConnectionBudget, type Held } from './connection-budget';

const busy = (source: string): Held => ({ source, isBusy: () => true });
const idle = (source: string): Held => ({ source, isBusy: () => false });

function filledWith(...connections: Held[]): ConnectionBudget<Held> {
  const budget = new ConnectionBudget(connections.length);
  for (const connection of connections) expect(budget.admit(connection)).toBeUndefined();
  return budget;
}

it('a full budget closes the oldest idle connection of the largest source', () => {
  const oldest = idle('leak');
  expect(filledWith(idle('other'), busy('leak'), oldest, idle('leak')).admit(idle('other'))).toBe(oldest);
});

it('a source that leaks busy connections is refused, and yields places to others until they are level', () => {
  const budget = filledWith(...Array.from({ length: 5 }, () => busy('leak')));
  const further = busy('leak');
  expect(budget.admit(further)).toBe(further);
  expect([1, 2, 3].map(() => budget.admit(busy('other'))?.source)).toEqual(['leak', 'leak', 'other']);
});

it('a connection that is released twice frees one place', () => {
  const first = busy('a');
  const budget = filledWith(first, busy('a'));
  budget.release(first);
  budget.release(first);
  expect([1, 2].map(() => budget.admit(busy('a'))?.source)).toEqual([undefined, 'a']);
});

it('each search examines few connections, and continues where the last one ended', () => {
  const [isBusy, last] = [jest.fn(() => true), idle('a')];
  const budget = filledWith(...Array.from({ length: 100 }, () => ({ source: 'a', isBusy })), last);
  budget.admit(busy('a'));
  expect(isBusy).toHaveBeenCalledTimes(64);
  expect(budget.admit(busy('a'))).toBe(last);
});
