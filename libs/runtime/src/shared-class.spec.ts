import * as first from './errors';

function loadCopy(): typeof first {
  let copy!: typeof first;
  jest.isolateModules(() => void (copy = jest.requireActual<typeof first>('./errors')));
  return copy;
}

it('an error is an instance of the shared class of another copy, but of no subclass there', () => {
  const second = loadCopy();
  expect(second.SynodError).not.toBe(first.SynodError);
  const [plain, removed] = [new first.SynodError('busy', ''), new first.NodeRemoved('n1', 'the cluster')];
  expect([plain, removed].map((error) => error instanceof second.SynodError)).toEqual([true, true]);
  expect([plain, removed].map((error) => error instanceof first.NodeRemoved)).toEqual([false, true]);
  expect(removed instanceof second.NodeRemoved).toBe(false);
});

it.each([[undefined], [null], ['SynodError'], [Object.assign(new Error(''), { name: 'SynodError', kind: 'busy' })]])(
  '%p is no instance of a shared class',
  (value: unknown) => {
    expect(value instanceof first.SynodError).toBe(false);
  },
);
