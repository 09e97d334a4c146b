import { serviceDefinition } from '@synod/messages';
import type { GrpcChannels } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { FetchedPiece, ShuffleClient } from '@synod/engine';

/** Idle timeout for a reducer's fetch connection. It detects paused or unreachable workers. */
const SILENCE_MS = 4_000;

/** Returns the interface for fetching map outputs from other workers over gRPC. A secure cluster requires the job's token. */
export function grpcShuffle(channels: GrpcChannels, token?: string): ShuffleClient {
  const metadata = token === undefined ? {} : { token };
  const { Fetch } = serviceDefinition('synod.mapreduce.v1.Shuffle');
  return {
    async *fetch(address, { partition, sources }, signal): AsyncGenerator<FetchedPiece> {
      const silence = new AbortController();
      const either = AbortSignal.any([signal, silence.signal]);
      const timer = setTimeout(() => silence.abort(), SILENCE_MS);
      try {
        const request = { partition, sources: [...sources] };
        const pieces = channels.callServerStream(address, Fetch, request, {
          signal: either,
          idempotent: true,
          metadata,
        });
        for await (const { sourceIndex, data, last, missing } of pieces) {
          timer.refresh();
          yield { index: sourceIndex, data, last, missing };
        }
      } catch (error) {
        if (!silence.signal.aborted) throw error;
        throw new SynodError('unavailable', `${address} sent nothing for ${SILENCE_MS / 1000} s`, { cause: error });
      } finally {
        clearTimeout(timer);
      }
    },
  };
}
