import { History } from './history';
import { checkQueue, type EnqueueOperation } from './queue';

describe('the checker of queues', () => {
  let now = 0;
  const history = new History<EnqueueOperation['input'], object>(() => ++now);
  const invoke = (...ids: string[]) =>
    history.invoke(
      `p${now}`,
      ids.map((id) => ({ id, group: 'g' })),
    );
  invoke('a', 'b').ok({});
  const [c, d] = [invoke('c'), invoke('d')];
  c.ok({});
  d.ok({});
  invoke('refused').fail();
  invoke('unknown').info();

  it.each([
    ['a b c d', '', []],
    ['a b d c unknown', '', []],
    ['a c d', 'b', []],
    ['a c d', '', ['no-message-is-lost']],
    ['a b c d d', '', ['effect-happens-once']],
    ['a b c d refused', '', ['refused-message-never-runs']],
    ['b a c d', '', ['group-runs-in-order']],
    ['a c b d', '', ['group-runs-in-order']],
  ])('judges the effects "%s" with the dead letters "%s"', (effects, dead, failed) => {
    const verdicts = checkQueue(history.operations(), { effects: [effects.split(' ')], excused: new Set([dead]) });
    expect(Object.keys(verdicts).filter((name) => verdicts[name]?.verdict !== 'legal')).toEqual(failed);
  });
});
