import { serverAttributes } from './tracer';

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
