import type { ServiceHandlers } from '@synod/rpc';
import type { PutResult, RangeResult } from '../../state/results';
import { callerOf } from '../guards/caller-of';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn, isSerializable } from '../wire/decode';
import { encodeDeleteRange, encodePut, encodeRange, encodeTxn } from '../wire/encode';
import type { ServedMember } from '../member';

/** Returns the handlers of the gRPC service `KV`, which reads and writes keys. The stream in `kv-stream.ts` uses the same handlers. */
export function kvService(member: ServedMember): Required<ServiceHandlers<'etcdserverpb.KV'>> {
  const { header, host } = member;
  const rangeResponse = (result: RangeResult) => encodeRange(result, header);
  const putResponse = (result: PutResult) => encodePut(result, header);
  return {
    Range: (request, context) =>
      member.answer(
        context,
        () => host.range(decodeRange(request), request.serializable, callerOf(context)),
        rangeResponse,
      ),
    Put: (request, context) =>
      member.answer(context, () => host.put(decodePut(request), callerOf(context)), putResponse),
    DeleteRange: (request, context) =>
      member.answer(context, async () =>
        encodeDeleteRange(await host.deleteRange(decodeDeleteRange(request), callerOf(context)), header),
      ),
    Txn: (request, context) =>
      member.answer(context, async () =>
        encodeTxn(await host.txn(decodeTxn(request), callerOf(context), isSerializable(request)), header),
      ),
    Compact: ({ revision, physical }, context) =>
      member.answer(context, async () => ({
        header: header(await host.compact(BigInt(revision), physical, callerOf(context))),
      })),
  };
}
