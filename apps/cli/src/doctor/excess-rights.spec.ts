import { permissionsIn, type RightOptions } from '../security/role-rights';
import { excessRights, suspectNamespacesOf } from './excess-rights';

const SHOP = { namespace: 'shop' };
const ORDERS = { ...SHOP, readCollection: ['orders'] };
const LOCKS = { ...SHOP, coordination: true, read: [''], write: [''] };

it.each<[RightOptions[], string[]]>([
  [[SHOP, { jobs: true }], ['--jobs']],
  [[SHOP, { operate: true }], ['--operate']],
  [[SHOP, ORDERS], ['a right to only a part of it']],
  [[SHOP, { namespace: 'other', queue: ['mail'] }], []],
  [[ORDERS, LOCKS, { jobs: true }], []],
  [[LOCKS, { read: [''], write: [''], jobs: true }], []],
])('a role with the grants %j is suspect for %j', (grants, reasons) => {
  const wideRoles = suspectNamespacesOf({ name: 'app', permissions: grants.flatMap(permissionsIn) });
  expect(wideRoles.map(({ beside }) => beside)).toEqual(reasons);
  expect(excessRights({ rights: { wideRoles, strayKeyCount: 0 } }).map(({ advice }) => advice)).toEqual(
    reasons.map((): unknown => expect.stringContaining('role revoke app --namespace shop"')),
  );
});
