import { createServer, type AddressInfo, type Server } from 'node:net';
import { listening } from './listening';

describe('listening', () => {
  let server: Server;
  let open: string;
  beforeAll(async () => {
    server = createServer((socket) => socket.end());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    open = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  afterAll(() => new Promise((resolve) => server.close(resolve)));

  it('returns the addresses that accept a connection, in order', async () => {
    expect(await listening(['127.0.0.1:1', open, '127.0.0.1:2'])).toEqual([open]);
    expect(await listening(['127.0.0.1:1', '127.0.0.1:2'])).toEqual([]);
  });
});
