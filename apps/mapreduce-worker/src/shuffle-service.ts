import { createHash, timingSafeEqual } from 'node:crypto';
import { open } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { mapreduceV1 } from '@synod/messages';
import { isJobToken } from '@synod/metadata';
import type { ServiceHandlers } from '@synod/rpc';
import { type RefusalLog, SynodError } from '@synod/runtime';
import type { MapOutputs } from './map-outputs';

const MESSAGE_BYTES = 256 * 1024;
const SOURCES_MAX = 1_000;
type Piece = mapreduceV1.FetchResponse;

const MISSING = { data: Buffer.alloc(0), last: true, missing: true };

/**
 * Returns the gRPC service that sends map outputs from disk to reducers. The output of another job counts as missing, so a caller cannot
 * find out which outputs exist.
 * @param refusals log of refused calls in a secure cluster; undefined if calls need no token
 */
export function shuffleService(
  outputs: MapOutputs,
  served: (bytes: number) => void,
  refusals?: Pick<RefusalLog, 'note'>,
): ServiceHandlers<'synod.mapreduce.v1.Shuffle'> {
  return {
    async *Fetch({ partition, partitionCount, sources, hostName }, { token, peer, method }) {
      if (refusals !== undefined && !isJobToken(token ?? '')) {
        refusals.note('unauthenticated', { method, peer });
        throw new SynodError('unauthenticated', 'only the tasks of a job may fetch map outputs');
      }
      if (sources.length > SOURCES_MAX) {
        throw new SynodError('invalid-argument', `${sources.length} sources in one request; at most ${SOURCES_MAX}`);
      }
      const isLocal = hostName === hostname();
      for (const [sourceIndex, source] of sources.entries()) {
        const output = outputs.find(source.attempt);
        const allowed = refusals === undefined || isSameSecret(token, output?.token);
        if (!allowed && output !== undefined) refusals.note('permission-denied', { method, peer });
        const whole = outputs.locate(source.attempt, {
          start: partition,
          end: partition + Math.max(partitionCount, 1),
        });
        if (!allowed || whole === undefined) {
          yield { ...MISSING, sourceIndex };
          continue;
        }
        const file = { ...whole, start: whole.start + Number(source.offset) };
        if (isLocal) {
          yield { file, last: true, sourceIndex };
          continue;
        }
        for await (const piece of pieces(file.path, file.start, file.end)) {
          served(piece.data.length);
          yield { ...piece, sourceIndex };
        }
      }
    },
  };
}

function isSameSecret(given = '', expected = ''): boolean {
  const digest = (secret: string): Buffer => createHash('sha256').update(secret).digest();
  return timingSafeEqual(digest(given), digest(expected));
}

async function* pieces(path: string, start: number, end: number): AsyncGenerator<Piece & { data: Buffer }> {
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
