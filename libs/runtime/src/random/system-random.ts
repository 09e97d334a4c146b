import { randomBytes, randomInt } from 'node:crypto';
import type { Random } from './random';

/** Random numbers from the operating system. */
export const systemRandom: Random = {
  below: (bound) => randomInt(bound),
  bytes: (length) => randomBytes(length),
};
