import { createHash, timingSafeEqual } from 'node:crypto';
import { open } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { LocalFile } from '@synod/engine';
import type { mapreduceV1 } from '@synod/messages';
import { isJobToken } from '@synod/metadata';
import type { ServiceHandlers } from '@synod/rpc';
import { type RefusalLog, SynodError } from '@synod/runtime';
import type { MapOutputs } from './map-outputs';
import type { PassCheck } from './owner-grants';

const MESSAGE_BYTES = 256 * 1024;
const SOURCES_MAX = 1_000;
type Piece = mapreduceV1.FetchResponse;

const MISSING = { data: Buffer.alloc(0), last: true, missing: true };

/**
 * Returns the gRPC service that sends map outputs to reducers. In a secure cluster, outputs that belong to a job other than the caller's
 * are reported as missing, so the caller cannot find out whether they exist.
 * @param refusals log of refused calls in a secure cluster; undefined if calls need no token
 * @param checkPass check on loopback without users. The outputs for which a caller has no pass count as missing too.
 */
export function shuffleService(
  outputs: MapOutputs,
  served: (bytes: number) => void,
  refusals?: Pick<RefusalLog, 'note'>,
  checkPass: PassCheck = () => () => true,
): ServiceHandlers<'synod.mapreduce.v1.Shuffle'> {
  return {
    async *Fetch({ partition, partitionCount, sources, hostName }, call) {
      const { token, peer, method } = call;
      if (refusals !== undefined && !isJobToken(token ?? '')) {
        refusals.note('unauthenticated', { method, peer });
        throw new SynodError('unauthenticated', 'only the tasks of a job may fetch map outputs');
      }
      if (sources.length > SOURCES_MAX) {
        throw new SynodError('invalid-argument', `${sources.length} sources in one request; at most ${SOURCES_MAX}`);
      }
      const hasPass = checkPass(call);
      const partitions = { start: partition, end: partition + Math.max(partitionCount, 1) };
      const found = sources.map(({ attempt, offset }) => {
        const output = outputs.find(attempt);
        const allowed = refusals === undefined ? hasPass(attempt) : isSameSecret(token, output?.token);
        if (!allowed && output !== undefined) refusals?.note('permission-denied', { method, peer });
        return allowed ? outputs.locate(attempt, partitions, Number(offset)) : undefined;
      });
      for (const [sourceIndex, source] of batched(found)) {
        if (source === undefined) yield { ...MISSING, sourceIndex };
        else if (Array.isArray(source)) {
          for (const { length } of source) served(length);
          yield { batch: source, last: true, sourceIndex };
        } else if (hostName === hostname()) yield { file: source, last: true, sourceIndex };
        else {
          for await (const piece of pieces(source)) {
            served(piece.data.length);
            yield { ...piece, sourceIndex };
          }
        }
      }
    },
  };
}

/**
 * Groups the requested map outputs for sending, keyed by the index of each group's first output. Consecutive in-memory outputs form one
 * group, up to the size of a message.
 */
function batched(sources: readonly (LocalFile | Buffer | undefined)[]): Map<number, LocalFile | Buffer[] | undefined> {
  const entries = new Map<number, LocalFile | Buffer[] | undefined>();
  let batch: Buffer[] = [];
  let room = 0;
  for (const [index, source] of sources.entries()) {
    if (!Buffer.isBuffer(source)) {
      entries.set(index, source);
      room = 0;
      continue;
    }
    if (source.length >= room) {
      entries.set(index, (batch = []));
      room = MESSAGE_BYTES;
    }
    batch.push(source);
    room -= source.length;
  }
  return entries;
}

function isSameSecret(given = '', expected = ''): boolean {
  const digest = (secret: string): Buffer => createHash('sha256').update(secret).digest();
  return timingSafeEqual(digest(given), digest(expected));
}

async function* pieces({ path, start, end }: LocalFile): AsyncGenerator<Piece & { data: Buffer }> {
  const file = await open(path, 'r').catch(() => undefined);
  if (file === undefined) {
    yield MISSING;
    return;
  }
  try {
    for (let at = start; ;) {
      const wanted = Math.max(0, Math.min(MESSAGE_BYTES, end - at));
      const data = Buffer.allocUnsafe(wanted);
      const { bytesRead } = await file.read(data, 0, wanted, at).catch(() => ({ bytesRead: -1 }));
      // If a file is truncated or cannot be read, report the output as missing. The master runs the map task again.
      if (bytesRead !== wanted) {
        yield MISSING;
        return;
      }
      at += wanted;
      yield { data, last: at >= end, missing: false };
      if (at >= end) return;
    }
  } finally {
    await file.close();
  }
}
