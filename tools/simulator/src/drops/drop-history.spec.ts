import { DropHistory } from './drop-history';

const during = (startUs: number, endUs: number) => ({ startUs, endUs });

it.each([
  { put: during(1, 2), isShown: true, broken: ['dropped-rows-stay-gone'] },
  { put: during(1, 2), isShown: false, broken: [] },
  { put: during(1, 4), isShown: true, broken: [] },
  { put: during(4, 7), isShown: false, broken: [] },
  { put: during(6, 7), isShown: true, broken: [] },
  { put: during(6, 7), isShown: false, broken: ['drops-spare-later-writes'] },
])(
  'a put from $put.startUs to $put.endUs that a later read shows ($isShown) breaks $broken',
  ({ put, isShown, broken }) => {
    const history = new DropHistory('things');
    history.drops.push(during(3, 5));
    history.puts.push({ ...put, key: 'k', value: 'v', expires: false });
    history.reads.push({ ...during(8, 9), rows: new Map(isShown ? [['k', 'v']] : []) });
    const verdicts = history.check().filter(({ verdict }) => verdict.verdict !== 'legal');
    expect(verdicts.map(({ name }) => name)).toEqual(broken);
  },
);
