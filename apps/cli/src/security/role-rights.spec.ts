import { Rights } from '@synod/access';
import { describePermission, granting, permissionsIn, revoking } from './role-rights';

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
