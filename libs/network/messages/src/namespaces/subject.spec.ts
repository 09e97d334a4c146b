import { subjectLength, subjectOf } from './subject';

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
  ['synod/queues/', '', 'internal', 'queues', ''],
])('the key %j has its subject', (key, namespace, kind, name, prefix) => {
  expect(subjectOf(Buffer.from(key))).toEqual({ namespace, kind, name, prefixLength: Buffer.byteLength(prefix) });
});

it('keys with the same deciding beginning have the same subject', () => {
  const parts = ['', '\0synod/', 'synod/', 'n/', 'c/', 'queues/', 'jobs/', 'schedules/', '.requests/', 'a', ':', '/'];
  const keys = [1, 2, 3, 4].reduce((all) => all.flatMap((key) => parts.map((part) => key + part)), ['']);
  const subjects = new Map<string, string>();
  const differing = [...keys, ...keys.map((key) => `\0synod/n/shop/${key}`)].filter((text) => {
    const key = Buffer.from(text);
    const [beginning, subject] = [text.slice(0, subjectLength(key)), JSON.stringify(subjectOf(key))];
    if (!subjects.has(beginning)) subjects.set(beginning, subject);
    return subjects.get(beginning) !== subject;
  });
  expect(differing.slice(0, 10)).toEqual([]);
  expect(subjectLength(Buffer.from('\0synod/n/shop/cart/7/a'))).toBe('\0synod/n/shop/cart/'.length);
});
