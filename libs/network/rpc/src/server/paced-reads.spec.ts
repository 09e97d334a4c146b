import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { paceReads } from './paced-reads';

it.each([
  [1_500, [2, 4, 6]],
  [100, [6, 6, 6]],
])('if a chunk costs %i µs, three turns have read %j of six chunks', async (costUs, expected) => {
  const socket = new Readable({ read: () => undefined });
  let count = 0;
  socket.on('data', () => count++);
  paceReads(socket, { monotonicUs: () => count * costUs });
  await nextTurn();
  for (let chunk = 0; chunk < 6; chunk++) socket.push(Buffer.alloc(64 << 10));
  expect([count, await nextTurn().then(() => count), await nextTurn().then(() => count)]).toEqual(expected);
});
