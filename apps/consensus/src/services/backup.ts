import { type consensusV1, integerFromWire } from '@synod/messages';
import { checkMayRaiseRevision, cutOf, cutToWire } from '@synod/metadata';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { callerOf } from './guards/caller-of';
import { asStatus, type ServedMember } from './member';
import { fileOf, inPieces, whileRoot } from './snapshot-stream';

/** Serves the gRPC service `Backup`. */
export function backupService(member: ServedMember): ServiceHandlers<'synod.consensus.v1.Backup'> {
  return {
    TakeCut: (_, context) => whileRoot(member, context, takeCut(member, context)),
    ReadChanges: (request, context) => whileRoot(member, context, readChanges(member, request)),
    RaiseRevision: ({ revision }, context) =>
      member.answer(context, async () => {
        const wanted = BigInt(integerFromWire(revision, 'revision', 0));
        await checkMayRaiseRevision(member.node.coordination);
        await member.host.raiseRevision(wanted, callerOf(context));
        return {};
      }),
  };
}

async function* takeCut(member: ServedMember, context: CallContext): AsyncGenerator<consensusV1.TakeCutResponse> {
  const { cut, snapshot, others } = await member.node.cuts.take().catch(throwAsStatus);
  try {
    yield { cut: cutToWire(cut), limits: JSON.stringify(others) };
    for await (const page of (await fileOf(member, snapshot, context)).pieces)
      for (const piece of inPieces(page)) yield { piece };
  } finally {
    snapshot.release();
  }
}

async function* readChanges(
  { node }: ServedMember,
  { after, untilTimestamp }: consensusV1.ReadChangesRequest__Output,
): AsyncGenerator<consensusV1.ReadChangesResponse> {
  const { cut, lines } = await node.cuts
    .changes(after ? cutOf(after) : undefined, BigInt(untilTimestamp))
    .catch(throwAsStatus);
  yield { cut: cutToWire(cut) };
  for (const piece of inPieces(Buffer.from(lines.join('')))) yield { piece };
}

function throwAsStatus(error: unknown): never {
  throw asStatus(error);
}
