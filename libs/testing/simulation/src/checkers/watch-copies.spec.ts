import { type AttemptedPut, checkWatchCopies, WatchCopy } from './watch-copies';

/** Builds a copy from batches such as `5: a=1@4 b=1@4`, after an empty snapshot at 1. */
function copyOf(...batches: string[]): WatchCopy {
  const copy = new WatchCopy('copy', () => true);
  for (const batch of ['1:', ...batches]) {
    const changes = [...batch.matchAll(/(\w)=(\w)@(\d)/g)].map(([, key = '', value, version = '']) => ({
      key,
      value,
      version: BigInt(version),
    }));
    copy.add({ changes, cursor: '', timestamp: BigInt(parseInt(batch, 10)), partial: false }, 0);
  }
  copy.isFinal = true;
  return copy;
}

const PUTS: AttemptedPut[] = [
  { keys: ['a', 'b'], value: '1', beganUs: 1, outcome: 'yes' },
  { keys: ['a'], value: '2', beganUs: 1, outcome: 'unknown' },
  { keys: ['c'], value: '3', beganUs: 1, outcome: 'no' },
];

function failed(...copies: WatchCopy[]): string[] {
  return Object.entries(checkWatchCopies(copies, PUTS)).flatMap(([name, { verdict }]) =>
    verdict === 'legal' ? [] : name,
  );
}

it.each([
  [['3: a=1@2 b=1@2', '5: a=2@4'], []],
  [['5: a=2@4 a=1@2 b=1@2'], ['changes-in-commit-order']],
  [['2: a=1@2', '3: b=1@2'], ['changes-in-commit-order']],
  [['3: a=1@2'], ['only-whole-commits-are-shown']],
  [['3: a=1@2 b=1@2 c=3@3'], ['only-whole-commits-are-shown']],
  [['5: a=2@4'], ['commits-are-shown']],
])('the batches %j fail the checks %j', (batches, checks) => {
  expect(failed(copyOf(...batches))).toEqual(checks);
});

describe('transactions that may share a commit', () => {
  const connection = {};
  const FIRST: AttemptedPut = { keys: ['a', 'b'], value: '1', beganUs: 1, endedUs: 5, outcome: 'yes', connection };
  const judged = (batch: string, second: Partial<AttemptedPut>): string[] =>
    Object.entries(checkWatchCopies([copyOf(batch)], [FIRST, { ...FIRST, value: '2', ...second }])).flatMap(
      ([name, { verdict }]) => (verdict === 'legal' ? [] : name),
    );
  const [TORN, MISSED] = [['only-whole-commits-are-shown'], ['commits-are-shown']];

  it.each<[string, Partial<AttemptedPut>, string[]]>([
    ['3: a=2@2 b=1@2', { keys: ['a'] }, []],
    ['3: a=2@2 b=2@2', {}, []],
    ['3: b=1@2 c=2@2', { keys: ['c'], deletes: 'a' }, []],
    ['3: b=1@2 c=2@2', { keys: ['c'] }, TORN],
    ['3: a=2@2 b=1@2', {}, TORN],
    ['3: b=1@2 a=2@3', { keys: ['a'] }, TORN],
    ['3: a=2@2 b=1@2', { keys: ['a'], connection: {} }, TORN],
    ['3: a=2@2 b=1@2', { keys: ['a'], beganUs: 6, endedUs: 7 }, TORN],
    ['3: a=2@2', { keys: ['a'] }, MISSED],
    ['3: a=2@2 b=2@2', { connection: undefined }, MISSED],
  ])('the batch %j, with a second one %j, fails the checks %j', (batch, second, checks) => {
    expect(judged(batch, second)).toEqual(checks);
  });
});

it('two copies must agree where their spans overlap', () => {
  const whole = copyOf('5: a=1@2 b=1@2 a=2@4');
  expect(failed(whole, copyOf('3: a=1@2 b=1@2'))).toEqual([]);
  expect(failed(whole, copyOf('4: a=1@2 b=1@2'))).toEqual(['copies-agree']);
});

it('a copy must equal the store', () => {
  const copy = copyOf('3: a=1@2 b=1@2');
  copy.comparison()([{ key: 'a', value: '1' }]);
  expect(failed(copy)).toEqual(['copy-equals-store']);
});
