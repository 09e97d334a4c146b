import { faultOf } from '../broken';
import { type Attempt, checkHistory, type Counter } from './counter-users';

const [OWN, OTHER] = [{}, {}];

const state = (marks: bigint, left: number): Counter => ({ id: 0, marks, left, seat: 0 });

/** Returns a write that changes the stock by `left`. Without a result, it has not ended. */
function write(connection: object | undefined, marks: bigint, left: number, result?: Counter): Attempt {
  return {
    ...(connection && { connection }),
    amounts: { marks, left, seat: 0 },
    startUs: 0,
    ...(result && { end: { us: 1, outcome: { kind: 'yes', value: result } } }),
  };
}

/** Checks a history in which one commit leads from a stock of 1 to `after`. Returns the name of the broken rule, if any. */
function brokenBy(after: Counter, ...writes: Attempt[]): string | undefined {
  const attempts = new Map(writes.map((each) => [each.amounts.marks, each]));
  try {
    checkHistory({ attempts, states: [state(0n, 1), after] });
    return undefined;
  } catch (error) {
    return faultOf(error).name;
  }
}

describe('the check of a commit with several writes of a counter', () => {
  it('accepts transactions of one connection in the order of their results', () => {
    const writes = [write(OWN, 1n, 1, state(7n, 2)), write(OWN, 2n, 1, state(6n, 1)), write(OWN, 4n, -1, state(4n, 0))];
    expect(brokenBy(state(7n, 2), ...writes)).toBeUndefined();
  });

  it('accepts transactions without results if the stock lasts in some order', () => {
    expect(brokenBy(state(7n, 0), write(OWN, 1n, -1), write(OWN, 2n, -1), write(OWN, 4n, 1))).toBeUndefined();
  });

  it.each([
    ['transactions of two connections', OWN, OTHER],
    ['a transaction and a plain write', OWN, undefined],
    ['two plain writes', undefined, undefined],
  ])('rejects %s', (_, first, second) => {
    const writes = [write(first, 1n, 1, state(1n, 2)), write(second, 2n, 1, state(3n, 3))];
    expect(brokenBy(state(3n, 3), ...writes)).toBe('incremented-once');
  });

  it('rejects a stored state that lacks the amount of one member', () => {
    expect(brokenBy(state(3n, 2), write(OWN, 1n, 1), write(OWN, 2n, 1))).toBe('incremented-once');
  });

  it('rejects two members that have not seen each other', () => {
    const writes = [write(OWN, 1n, 1, state(1n, 2)), write(OWN, 2n, 1, state(2n, 2))];
    expect(brokenBy(state(3n, 3), ...writes)).toBe('outcome-is-true');
  });

  it('rejects a stock that falls below 0 between two members', () => {
    const writes = [write(OWN, 1n, -1, state(1n, 0)), write(OWN, 2n, -1, state(3n, -1)), write(OWN, 4n, 1)];
    expect(brokenBy(state(7n, 0), ...writes)).toBe('condition-holds');
  });
});
