import { contains, ORDERED_SPAN, placeOfKey, type RequestOf } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import * as fc from 'fast-check';
import { ShardMap } from '../routing/shard-map';
import { routerOver } from './split-map';

const ROOTS = 4;
export const KEY_COUNT = 40;

/** Event before a request arrives: a split at a key, new leaders, or the arrival of the newest map at the client. */
type Event = number | 'elect' | 'learn' | 'nothing';
export const anyEvents = fc.array(
  fc.oneof(fc.nat(KEY_COUNT - 1), fc.constantFrom<Event>('elect', 'learn', 'nothing')),
  {
    maxLength: 30,
    size: 'max',
  },
);

/** Returns a model of shards on three nodes. A node answers with at most three rows, so that parts advance unevenly. */
export function shardsWith(prefix: Buffer, given: readonly Event[]) {
  const events = [...given];
  const time = new ManualTime();
  const rows = Array.from({ length: KEY_COUNT }, (_, at) => {
    const key = Buffer.concat([prefix, Buffer.from(String(10 + at))]);
    return { key, value: key, version: BigInt(at + 1) };
  });
  let map = new ShardMap(ROOTS, [{ shard: ROOTS, version: 1, members: [], ...ORDERED_SPAN }]);
  let term = 1;
  const deleted = new Set<Buffer>();
  const routing = {
    map,
    firstNodeOf: (shard: number) => `node-${shard % 3}`,
    readMap: async () => (routing.map = map),
  };
  const splitAt = (key: Buffer) => {
    const [parent, start] = [map.shardOf(key), placeOfKey(key)];
    const span = map.spanOf(parent)!;
    const child = { shard: map.shards.length, version: 1, members: [], parent, start, end: span.end };
    if (start > span.start) map = new ShardMap(ROOTS, [...map.descriptors, child]);
  };
  const send = async (request: RequestOf<'read' | 'list' | 'changes'>) => {
    await Promise.resolve();
    const event = events.shift();
    if (typeof event === 'number') splitAt(rows[event]!.key);
    if (event === 'elect') term++;
    if (event === 'learn') routing.map = map;
    const refusal = new SynodError('wrong-shard', 'split');
    if (request.kind === 'read') {
      if (request.keys.some((key) => map.shardOf(key) !== request.shard)) throw refusal;
      return { values: request.keys.map((value) => ({ value })) };
    }
    const asked = [request.shard, ...request.otherShards];
    const isLed = (shard: number) => Math.floor(shard / term) % 3 === Math.floor(request.shard / term) % 3;
    if (asked.some((shard, at) => isLed(shard) && (request.epochs?.[at] ?? 0) !== (map.epochsOf([shard])?.[0] ?? 0)))
      throw refusal;
    const skippedShards = asked.filter((shard) => !isLed(shard));
    const own = rows.filter(({ key }) => !deleted.has(key) && asked.filter(isLed).includes(map.shardOf(key)));
    if (request.kind === 'changes') {
      const changes = own
        .filter(({ version }) => request.afterTs < version && version <= request.throughTs)
        .slice(0, 3);
      return { changes, completeTs: changes[2]?.version ?? request.throughTs, skippedShards };
    }
    const found = (request.reverse ? own.reverse() : own).filter(({ key }) => contains(request, key));
    return { kind: 'listed', rows: found.slice(0, 3), resume: found[3]?.key, skippedShards };
  };
  return { time, routing, deleted, splitAt, keys: rows.map(({ key }) => key), router: routerOver(routing, send, time) };
}
