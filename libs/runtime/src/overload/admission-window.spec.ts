import { AdmissionWindow, type EndedWork } from './admission-window';

/** Returns the size of a window of 64 after some work. Each has a time limit of 1,000 µs, and fills the window. */
function sizeAfter(history: readonly (Partial<EndedWork> & { us: number })[]): number {
  const window = new AdmissionWindow({ min: 2, max: 64, growth: () => 1 });
  let startUs = 0;
  for (const { us, ...work } of history) {
    const call = { deadlineUs: startUs + 1_000, timeoutUs: 1_000 };
    window.record({ call, startUs, load: window.size, callCount: 100, ...work }, startUs + us);
    startUs += us;
  }
  return window.size;
}

const [quick, slow, late, refused] = [{ us: 10 }, { us: 500 }, { us: 1_000 }, { us: 10, wasRefused: true }];

it.each([
  ['stays whole while slow work meets its deadlines', [quick, slow], 64],
  ['stays whole in an outage', [late, late], 64],
  ['stays whole if a lone call is late', [quick, { ...late, callCount: 1 }], 64],
  ['shrinks to a quarter after a late call in a crowd', [quick, late], 16],
  ['shrinks after a slow batch, even if it is the first work', [{ ...slow, bytes: 3 }], 32],
  ['stays whole if the slow batch could not be smaller', [{ ...slow, bytes: 2 }], 64],
  ['halves after a refusal', [refused], 32],
  ['shrinks once for work that has left together', [refused, { ...refused, load: 64 }], 32],
  ['follows slow work once it has shrunk', [refused, slow], 16],
  ['keeps its least size', [refused, late, late, late], 2],
  ['grows with quick work', [refused, quick, quick], 34],
])('a window %s', (_, history, size) => {
  expect(sizeAfter(history)).toBe(size);
});
