import { History } from '@synod/simulation';
import { checkWatches, type Put, type Shown } from './watch-checks';

const change = (value: string, revision: bigint): Shown => ({ key: 'k', value, revision });
const [FIRST, UNKNOWN, LAST] = [change('first', 1n), change('unknown', 2n), change('last', 4n)];

function anomaliesOf(...watches: Shown[][]): string[] {
  const history = new History<Put, { revision: bigint }>(() => 0);
  history.invoke('a', FIRST).ok(FIRST);
  history.invoke('b', UNKNOWN).info();
  history.invoke('c', LAST).ok(LAST);
  return Object.values(checkWatches(history.operations(), watches)).flatMap((verdict) =>
    verdict.verdict === 'illegal' ? verdict.anomalies.map(({ name }) => name) : [],
  );
}

describe('the checks of watches', () => {
  it('accept a write with an unknown outcome, whether or not it appears', () => {
    expect(anomaliesOf([FIRST, LAST], [FIRST, LAST])).toEqual([]);
    expect(anomaliesOf([FIRST, UNKNOWN, LAST])).toEqual([]);
  });

  it.each([
    ['changes out of order', [[LAST, FIRST]], 'watch-went-back'],
    [
      'a write that only one watch shows',
      [
        [FIRST, LAST],
        [FIRST, UNKNOWN, LAST],
      ],
      'watches-differ',
    ],
    ['a missing write', [[LAST]], 'write-not-shown'],
    ['a write at another revision', [[change('first', 3n), LAST]], 'write-not-shown'],
    ['a write that took effect twice', [[FIRST, UNKNOWN, change('unknown', 3n), LAST]], 'change-without-write'],
  ])('find %s', (_, watches, anomaly) => {
    expect(anomaliesOf(...watches)).toEqual([anomaly]);
  });
});
