import type { ServiceHandlers } from '@synod/rpc';
import type { ServedMember } from './member';

/** Serves the unary call `GetTimestamp`, for simple clients. The node serves the timestamp stream separately. */
export function timestampOracleService({ node }: ServedMember): ServiceHandlers<'synod.consensus.v1.TimestampOracle'> {
  return {
    GetTimestamp: async () => ({ timestamp: (await node.timestamps.next()).toString() }),
  };
}
