import { Rights } from '@synod/access';
import { UsageError } from '@synod/service-kit';
import {
  describePermission,
  describeRole,
  granting,
  inNamespace,
  permissionsIn,
  revoking,
  revokingAll,
  type RightOptions,
} from './role-rights';

const read = permissionsIn({ read: ['a/'] })[0]!;
const write = permissionsIn({ write: ['a/'] })[0]!;
const both = permissionsIn({ read: ['a/'], write: ['a/'] })[0]!;

describe('the rights of a role', () => {
  it('options give one permission for each prefix', () => {
    const permissions = permissionsIn({ read: ['', 'a/'], write: ['a/', 'b/'], jobs: true, operate: true });
    expect(permissions.map(describePermission)).toEqual([
      'read store prefix ""',
      'read and write store prefix "a/"',
      'write store prefix "b/"',
      'run jobs',
      'operate the cluster',
    ]);
  });

  it('a collection is granted and listed by its name', () => {
    expect(permissionsIn({ collection: ['issues'], readCollection: ['users'] }).map(describePermission)).toEqual([
      'read and write collection "issues"',
      'read collection "users"',
    ]);
    expect(() => permissionsIn({ collection: [''] })).toThrow('must not be empty');
  });

  it('a queue gives both rights on its own prefix, and on no other queue', () => {
    expect(permissionsIn({ queue: ['mail', 'a/b'], read: ['synod/queues/mail/'] }).map(describePermission)).toEqual([
      'read and write store prefix "synod/queues/mail/"',
      'read and write store prefix "synod/queues/a%2Fb/"',
    ]);
    expect(() => permissionsIn({ queue: [''] })).toThrow('the name of the queue');
    expect(() => permissionsIn({ queue: ['mail'], coordination: true })).toThrow('separate commands');
  });

  it('a grant keeps the other use of the prefix', () => {
    expect([granting([], read), granting([read], read), granting([read], write), granting([both], read)]).toEqual([
      read,
      read,
      both,
      both,
    ]);
  });

  it('a revocation removes only the named use', () => {
    const removal = { key: read.key, rangeEnd: read.rangeEnd };
    expect([revoking([both], write), revoking([both], read)]).toEqual([read, write]);
    expect([revoking([read], read), revoking([read], both)]).toEqual([removal, removal]);
  });

  it('a revocation without an effect fails', () => {
    expect(() => revoking([read], write)).toThrow('no entry to write store prefix "a/"');
    expect(() => revoking(permissionsIn({ read: [''] }), read)).toThrow('no entry');
  });

  it('coordination prefixes grant nothing in the store', () => {
    const permissions = permissionsIn({ read: ['', 'synod'], coordination: true });
    expect(permissions.map(describePermission)).toEqual([
      'read coordination prefix ""',
      'read coordination prefix "synod"',
    ]);
    expect(Rights.fromPermissions(permissions).allowsSome('read')).toBe(false);
    expect(() => permissionsIn({ read: ['synod:store/'], coordination: true })).toThrow('reserved');
  });
});

describe.each([undefined, 'shop'])('in the namespace %s', (namespace) => {
  const where = namespace === undefined ? '' : ' in the namespace shop';

  it.each(['store', 'coordination'])('each set of flags for the %s gives its words, or is refused', (keys) => {
    const words: [RightOptions, string][] = [
      [{ read: ['r'] }, `read ${keys} prefix "r"${where}`],
      [{ write: ['w'] }, `write ${keys} prefix "w"${where}`],
      [{ queue: ['q'] }, `read and write store prefix "synod/queues/q/"${where}`],
      [{ collection: ['c'] }, `read and write collection "c"${where}`],
      [{ readCollection: ['d'] }, `read collection "d"${where}`],
      [{ jobs: true }, 'run jobs'],
      [{ operate: true }, 'operate the cluster'],
    ];
    for (let set = 1; set < 2 ** words.length; set++) {
      const chosen = words.filter((_, index) => (set >> index) & 1);
      const options: RightOptions = { namespace, coordination: keys === 'coordination' };
      for (const [flag] of chosen) Object.assign(options, flag);
      const prefix = options.read ?? options.write;
      const named = options.queue ?? options.collection ?? options.readCollection;
      const isClear = options.coordination ? prefix && !named : !namespace || prefix || named;
      const given = (): string[] => permissionsIn(options).map(describePermission).sort();
      if (isClear) expect(given()).toEqual(chosen.map(([, text]) => text).sort());
      else expect(given).toThrow(UsageError);
    }
  });

  it('an empty name of a collection is refused', () => {
    expect(() => permissionsIn({ namespace, readCollection: [''] })).toThrow('must not be empty');
  });
});

it('the text about a role shows how far each right reaches', () => {
  const held = [{ namespace: 'shop' }, { read: [''], write: ['s'], queue: ['a/b'], jobs: true }].flatMap(permissionsIn);
  expect(describeRole('app', held)).toBe(`The role app may now:
  read and write store prefix "" in the namespace shop (includes all queues)
  read and write all collections in the namespace shop
  read and write coordination prefix "" in the namespace shop
  read store prefix "" (all keys, collections and queues, in every namespace)
  read and write store prefix "synod/queues/a%2Fb/" (keys of the queue "a/b")
  write store prefix "s" (includes all queues)
  run jobs (built-in programs; any code if the masters allow it)
`);
  expect(describeRole('app', [])).toBe('The role app now has no rights.\n');
});

describe('a revocation', () => {
  const held = [
    { read: ['a', 'a/'], write: ['a/', 'a/b', 'b'] },
    { coordination: true, write: [''] },
  ].flatMap(permissionsIn);

  it.each([[both], [read], permissionsIn({ read: ['a/secret'] })])(
    'fails if a wider right still gives the same',
    (right) => {
      expect(() => revokingAll(held, [right])).toThrow(
        /could still read store prefix "a\/.*because it may read store prefix "a"/,
      );
    },
  );

  it('passes if the wider right goes too, or is for another use or another store', () => {
    expect(revokingAll(held, permissionsIn({ read: ['a', 'a/'] }))).toHaveLength(2);
    expect(revokingAll(held, [write])).toEqual([read]);
  });

  it.each([{ collection: ['c'] }, { queue: ['q'] }, { read: ['k'] }])(
    'of %j fails while the role has all of the namespace, or of the store',
    (part) => {
      const named = permissionsIn({ ...part, namespace: 'shop' });
      for (const wide of [{ namespace: 'shop' }, { read: [''] }])
        expect(() => revokingAll([...named, ...permissionsIn(wide)], named)).toThrow('nothing was revoked');
    },
  );
});

describe('SYNOD_NAMESPACE', () => {
  const given = (options: RightOptions): string[] =>
    permissionsIn(inNamespace(options, 'staging')).map(describePermission);

  it.each(['read', 'write', 'queue', 'collection', 'readCollection'])('narrows the option %s', (name) => {
    expect(given({ [name]: ['x'] })).toEqual([expect.stringMatching(/ in the namespace staging$/)]);
  });

  it('gives no right by itself, and yields to --namespace', () => {
    expect([given({}), given({ jobs: true })]).toEqual([[], ['run jobs']]);
    expect(given({ readCollection: ['c'], namespace: 'shop' })).toEqual(['read collection "c" in the namespace shop']);
  });

  it('is refused if it is empty', () => {
    expect(() => inNamespace({ read: [''] }, '')).toThrow('SYNOD_NAMESPACE');
  });
});
