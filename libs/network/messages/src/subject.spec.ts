import { subjectOf } from './subject';

it.each([
  ['user/ann/cart', '', 'keys', 'user/', 'user/'],
  ['session:7', '', 'keys', 'session:', 'session:'],
  ['/etc/hosts', '', 'keys', '/etc/', '/etc/'],
  ['用户/7', '', 'keys', '用户/', '用户/'],
  ['secret-token', '', 'keys', '', ''],
  [`${'x'.repeat(64)}/a`, '', 'keys', '', ''],
  ['synod/mine', '', 'keys', 'synod/', ''],
  ['\0synod/n/shop/user/ann', 'shop', 'keys', 'user/', '\0synod/n/shop/user/'],
  ['\0synod/n/shop/theme', 'shop', 'keys', '', ''],
  ['\0synod/c/orders/r1', '', 'collection', 'orders', '\0synod/c/orders/'],
  ['\0synod/c/@shop:orders/', 'shop', 'collection', 'orders', '\0synod/c/@shop:orders/'],
  ['synod/queues/a%2Fb/due/1', '', 'queue', 'a/b', 'synod/queues/a%2Fb/'],
  ['\0synod/n/shop/synod/queues/mail/due/1', 'shop', 'queue', 'mail', '\0synod/n/shop/synod/queues/mail/'],
  ['synod/schedules/nightly', '', 'internal', 'schedules', 'synod/schedules/'],
  ['\0synod/n/.requests/{1}/0', '', 'internal', 'request ids', '\0synod/n/.requests/'],
  ['\0synod/restore', '', 'internal', '', ''],
])('the key %j has its subject', (key, namespace, kind, name, prefix) => {
  expect(subjectOf(Buffer.from(key))).toEqual({ namespace, kind, name, prefixLength: Buffer.byteLength(prefix) });
});
