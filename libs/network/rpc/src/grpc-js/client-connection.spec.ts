import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '../channels';

const { Check } = serviceDefinition('grpc.health.v1.Health');
/** Server that never accepts. The kernel completes the first dials, and ignores those beyond the backlog. */
const SILENT_SERVER = `const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
  require('node:worker_threads').parentPort.postMessage(server.address().port);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
});`;

it('closed channels leave no socket to a silent host', async () => {
  const server = new Worker(SILENT_SERVER, { eval: true });
  const [port] = (await once(server, 'message')) as [number];
  const sockets: Socket[] = [];
  const record = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.client.socket', record);
  try {
    const clients = Array.from({ length: 6 }, () => new GrpcChannels());
    await Promise.allSettled(
      clients.map((each) => each.callUnary(`127.0.0.1:${port}`, Check, {}, { deadlineMs: 200 })),
    );
    expect(sockets.some(({ connecting }) => connecting)).toBe(true);
    for (const each of clients) each.close();
    await nextTurn();
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual(clients.map(() => true));
  } finally {
    unsubscribe('net.client.socket', record);
    await server.terminate();
  }
});
