import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createSecureContext } from 'node:tls';
import { tlsMismatch } from './tls-mismatch';

it("a client without TLS checks a member without loading Node's certificate authorities", async () => {
  const contexts = Object.getPrototypeOf(createSecureContext({ ca: [] }).context) as { addRootCerts(): void };
  const loads = jest.spyOn(contexts, 'addRootCerts');
  const server = createServer((socket) => socket.resume().end('no TLS here')).listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    const [mismatch] = await Promise.all([
      tlsMismatch([`127.0.0.1:${(server.address() as AddressInfo).port}`], undefined),
      once(server, 'connection'),
    ]);
    expect(mismatch).toBeUndefined();
    expect(loads).not.toHaveBeenCalled();
  } finally {
    loads.mockRestore();
    await once(server.close(), 'close');
  }
});
