import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { paceReads } from './paced-reads';

it.each([
  ['calls', 1_500, [2, 4, 6]],
  ['calls', 100, [6, 6, 6]],
  ['batches', 1_500, [6, 6, 6]],
  ['batches', 10_000, [2, 4, 6]],
] as const)(
  'if a chunk of %s costs %i µs, three turns have read %j of six chunks',
  async (traffic, costUs, expected) => {
    const socket = new Readable({ read: () => undefined });
    let count = 0;
    socket.on('data', () => count++);
    paceReads(socket, traffic, { monotonicUs: () => count * costUs });
    await nextTurn();
    for (let chunk = 0; chunk < 6; chunk++) socket.push(Buffer.alloc(64 << 10));
    expect([count, await nextTurn().then(() => count), await nextTurn().then(() => count)]).toEqual(expected);
  },
);
