import { KeyPrefix } from './key-prefix';
import { Namespace } from './namespace';

const bytes = (text: string): Buffer => Buffer.from(text);
const { keys: root, coordination } = Namespace.DEFAULT;
const staging = Namespace.of('staging').keys;
const partsOf = (keys: KeyPrefix, start: string, end: string): string[][] =>
  keys.visibleParts({ start: bytes(start), end: bytes(end) }).map((part) => [String(part.start), String(part.end)]);

it.each([
  ['synod/queues/', 'queues'],
  ['synod/schedules/a', 'schedules'],
  ['\0synod/c/a/', 'the collections'],
  ['\0synod/jobs/{a}/', 'the progress of jobs'],
  ['\0synod/n/a/b', 'namespaces'],
  ['\0synod/n/.requests/a', 'namespaces'],
  ['\0synod/restore', 'restores'],
])('the key %j is reserved for %s', (key, owner) => {
  expect(() => root.checkKey(bytes(key), 'it')).toThrow(`it is reserved for ${owner}`);
  expect(root.hides(bytes(key))).toBe(true);
  expect(KeyPrefix.STORED.hides(bytes(key))).toBe(false);
});

it.each(['synod/', 'synod/queues', 'synod/queues0', 'synod/mine', '\0synod/', '\0synod/n', '\0synod/restored'])(
  'the key %j belongs to the application',
  (key) => {
    expect(root.refusal(bytes(key), 'it')).toBeUndefined();
    expect(root.hides(bytes(key))).toBe(false);
  },
);

it('a named namespace reserves only the rows of its queues and schedules', () => {
  expect(staging.refusal(bytes('\0synod/n/other/a'), 'it')).toBeUndefined();
  expect(staging.refusal(bytes('synod/queues/a'), 'it')).toContain('reserved for queues');
  expect(staging.hides(staging.add(bytes('synod/schedules/a')))).toBe(true);
  expect(() => staging.checkAdded(staging.bytes, 'it')).toThrow('it is empty');
});

it.each([root, staging, coordination])(
  'the hidden ranges of a prefix are in key order, and do not touch',
  ({ hidden }) => {
    const bounds = hidden.flatMap(({ start, end }) => [start.toString('latin1'), end.toString('latin1')]);
    expect(bounds).toEqual([...new Set(bounds)].sort());
    for (const { start, end } of hidden) expect(start[0]).toBe(end[0]);
  },
);

it('a range is refused only if all its keys are reserved', () => {
  for (const prefix of ['synod/queues/', 'synod/queues/mail/'])
    expect(() => root.checkPrefix(bytes(prefix), 'it')).toThrow('it is reserved for queues');
  for (const prefix of ['', 'synod/queues', '\0synod/restore']) root.checkPrefix(bytes(prefix), 'it');
  root.checkRange({ start: bytes('synod/queues/a'), end: bytes('') }, 'it');
});

it('the visible parts of a range lie around the reserved keys', () => {
  expect(partsOf(root, 's', '')).toEqual([
    ['s', 'synod/queues/'],
    ['synod/queues0', 'synod/schedules/'],
    ['synod/schedules0', ''],
  ]);
  expect(partsOf(root, 'synod/queues/a', 'synod/schedules/a')).toEqual([['synod/queues0', 'synod/schedules/']]);
  expect(partsOf(root, 'synod/queues/a', 'synod/queues/b')).toEqual([]);
  expect(partsOf(root, 'a', 'synod/queues/')).toEqual([['a', 'synod/queues/']]);
});
