import { serverAttributes, traceIdOf } from './tracer';

it.each([
  ['127.0.0.1:2379', '127.0.0.1', 2379],
  ['consensus-1.nodes.synod.svc:2379', 'consensus-1.nodes.synod.svc', 2379],
  ['[::1]:2500', '::1', 2500],
  ['[fe80::1%eth0]:1', 'fe80::1%eth0', 1],
  ['n1', 'n1', undefined],
  ['::1', '::1', undefined],
])('a span names the server %s by address and port', (given, address, port) => {
  expect(serverAttributes(given)).toEqual({ 'server.address': address, 'server.port': port });
});

it('odd trace ids become plain ones that stay apart, and do not change again', () => {
  const ids = ['订单一', '退款二', `${'x'.repeat(99)}a`, `${'x'.repeat(99)}b`, '\u001b[2J', 'a\n', 'plain-1_'].map(
    traceIdOf,
  );
  expect(ids.filter((id) => !/^[\w-]{1,64}$/.test(id))).toEqual([]);
  expect(new Set(ids).size).toBe(ids.length);
  expect(ids.map(traceIdOf)).toEqual(ids);
  expect(ids.at(-1)).toBe('plain-1_');
});
