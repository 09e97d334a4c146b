import { once } from 'node:events';
import { Writable } from 'node:stream';
import { outlastReader } from './log-output';

it('a stalled reader costs one mebibyte, and then learns how many lines it has missed', async () => {
  const lines: string[] = [];
  const stream = new Writable({
    write: (chunk: Buffer, _, done) => {
      lines.push(String(chunk));
      setImmediate(done);
    },
  });
  outlastReader(stream);
  for (let count = 0; count < 3_024; count++) stream.write('x'.repeat(1_024));
  expect(stream.writableLength).toBe(1 << 20);
  await once(stream, 'drain');
  stream.write('next');
  await once(stream.end(), 'finish');
  expect(lines.slice(1_024)).toEqual([expect.stringContaining('2000 lines were dropped'), 'next']);
});
