import { ORDERED_PREFIX, ORDERED_SPAN } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import { Turnstile } from '@synod/runtime';
import { Divider } from '../pipeline/divide/divider';
import type { ShardRouter } from '../pipeline/shard-router';
import type { Routing } from '../routing/routing';
import { ShardMap } from '../routing/shard-map';

/** Returns a key of the ordered span. */
export function orderedKey(path: string): Buffer {
  return Buffer.from(ORDERED_PREFIX + path);
}

/** Returns a map whose ordered span starts at shard 1. Each of the ascending `cuts` splits the last shard, and so starts shard 2, 3 and so on. */
export function splitMap(...cuts: string[]): ShardMap {
  const root = { shard: 1, version: 1, members: [], ...ORDERED_SPAN };
  const children = cuts.map((cut, index) => ({
    ...root,
    shard: index + 2,
    parent: index + 1,
    start: ORDERED_PREFIX + cut,
  }));
  return new ShardMap(1, [root, ...children]);
}

/** Returns a router with a real divider, whose requests go to `send`. The test changes the map through `routing`. */
export function routerOver(
  routing: Pick<Routing, 'map' | 'firstNodeOf'> & Partial<Pick<Routing, 'readMap'>>,
  send: (request: never) => Promise<unknown>,
  time = new ManualTime(),
): ShardRouter {
  const ports = { clock: time, timers: time };
  Object.assign(routing, { mapReplaced: new AbortController().signal });
  const divider = new Divider(ports, routing as Routing);
  return { routing, send, divider, pages: new Turnstile(ports, 1), ready: () => undefined } as unknown as ShardRouter;
}
