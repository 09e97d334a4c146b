import { wholeLines } from './job-results';

it('a terminal gets no character in two pieces', async () => {
  const pieces: string[] = [];
  const bytes = [...Buffer.from('城\t1\n市\t2')].map((byte) => Buffer.of(byte));
  for await (const piece of wholeLines(bytes)) pieces.push(piece.toString());
  expect(pieces).toEqual(['城\t1\n', '市\t2']);
});
