import { RECORDS } from '../layout';
import { stepViewOf } from '../step-view';
import { ArrayCollection } from '../testing/array-collection';
import { HIGHEST, packed } from '../tuple';
import { KeyList } from './key-list';

it('a list that several runs extend at once is complete only when it has all keys', async () => {
  const { view, layout } = new ArrayCollection(
    {},
    Array.from({ length: 25 }, (_, id) => ({ id })),
  );
  const scope = { view: stepViewOf(view, layout), layout, budget: { rows: 0, bytes: 0 } };
  const list = new KeyList(scope, [{ start: RECORDS, end: RECORDS + HIGHEST, isPoint: false }], ({ key }) =>
    packed(key),
  );
  const extend = async () => {
    await list.extend(10);
    return list.isComplete ? list.keys.size : 'incomplete';
  };
  const answers = Promise.all([extend(), extend(), extend()]);
  expect(list.isComplete).toBe(false);
  expect(await answers).toEqual(['incomplete', 'incomplete', 25]);
});
