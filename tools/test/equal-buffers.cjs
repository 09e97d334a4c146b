'use strict';
// Makes `toEqual` compare buffers natively. Jest's own comparison of each byte takes about 4 ms for each kilobyte.
expect.addEqualityTesters([(a, b) => (Buffer.isBuffer(a) && Buffer.isBuffer(b) ? a.equals(b) : undefined)]);
