import { Handshakes } from './handshakes';

const from = (remoteAddress: string, remotePort: number) => ({ remoteAddress, remotePort });

// Invariant `handshakes-bounded`.
it('a flood of handshakes displaces only the handshakes of its own host, oldest first', () => {
  const handshakes = new Handshakes(3);
  handshakes.begin(from('honest', 1));
  const evicted = [1, 2, 3, 4].map((port) => handshakes.begin(from('flood', port)));
  expect(evicted).toEqual([undefined, undefined, from('flood', 1), from('flood', 2)]);
  expect(handshakes.begin(from('newcomer', 1))).toEqual(from('flood', 3));
});

it('a finished handshake frees one place, even if its end is reported twice', () => {
  const handshakes = new Handshakes(1);
  handshakes.begin(from('a', 1));
  handshakes.end(from('a', 1));
  expect(handshakes.begin(from('a', 2))).toBeUndefined();
  handshakes.end(from('a', 1));
  expect(handshakes.begin(from('a', 3))).toEqual(from('a', 2));
});
