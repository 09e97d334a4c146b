import type { ServiceHandlers } from '@synod/rpc';
import type { ServedMember } from './member';

const RANGES_MAX = 100;
const KEY_BYTES_MAX = 1_024;

/** Serves the gRPC service `Watchers`, which shows operators the watches of this member. */
export function watchersService({ host }: ServedMember): ServiceHandlers<'synod.consensus.v1.Watchers'> {
  return {
    ListWatches: () => {
      const watches = host.watches.ofClients();
      const ranges = new Map<string, { start: Buffer; end: Buffer; count: number; behindCount: number }>();
      for (const { span, live } of watches) {
        const start = span.start.subarray(0, KEY_BYTES_MAX);
        const end = span.end?.subarray(0, KEY_BYTES_MAX) ?? Buffer.alloc(0);
        const name = `${start.toString('base64')} ${end.toString('base64')}`;
        const range = ranges.get(name) ?? { start, end, count: 0, behindCount: 0 };
        range.count++;
        if (!live) range.behindCount++;
        ranges.set(name, range);
      }
      const busiest = [...ranges.values()].sort((a, b) => b.count - a.count).slice(0, RANGES_MAX);
      return { ranges: busiest, count: watches.length };
    },
  };
}
