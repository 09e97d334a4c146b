import type { Target } from '@synod/runtime';

/** Returns the destination for a request that only one storage node can answer. */
export function nodeAt(address: string): Target {
  return { name: address, candidates: () => [address], led: false, leader: undefined };
}
