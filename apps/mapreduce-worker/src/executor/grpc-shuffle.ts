import { hostname } from 'node:os';
import { serviceDefinition } from '@synod/messages';
import { type GrpcChannels, hostNames } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { FetchedPiece, ShuffleClient } from '@synod/engine';

/** Metadata with the pass of a reducer. */
export const PASS_HEADER = 'synod-pass';
/** Idle timeout for a reducer's fetch connection. It detects paused or unreachable workers. */
const SILENCE_MS = 4_000;
/**
 * Interval of the timer that detects an idle connection. The idle timeout counts timer ticks instead of elapsed time. A long spill to disk
 * that blocks the reducer itself therefore causes no timeout.
 */
const TICK_MS = 500;

/** Returns the interface for fetching map outputs from other workers over gRPC. A secure cluster requires the job's token. */
export function grpcShuffle(channels: GrpcChannels, token?: string): ShuffleClient {
  const { Fetch } = serviceDefinition('synod.mapreduce.v1.Shuffle');
  return {
    async *fetch(address, { partitions, sources, acceptsFiles, pass }, signal): AsyncGenerator<FetchedPiece> {
      const metadata = { ...(token !== undefined && { token }), ...(pass !== undefined && { [PASS_HEADER]: pass }) };
      // A slow name lookup is no silence of the worker.
      await hostNames.ready(address);
      const silence = new AbortController();
      const either = AbortSignal.any([signal, silence.signal]);
      let silentMs = 0;
      const timer = setInterval(() => {
        silentMs += TICK_MS;
        if (silentMs >= SILENCE_MS) silence.abort();
      }, TICK_MS);
      try {
        const request = {
          partition: partitions.start,
          partitionCount: partitions.end - partitions.start,
          sources: [...sources],
          hostName: acceptsFiles ? hostname() : '',
        };
        const pieces = channels.callServerStream(address, Fetch, request, {
          signal: either,
          idempotent: true,
          metadata,
        });
        for await (const { sourceIndex, data, batch, file, last, missing } of pieces) {
          const local = file ? { path: file.path, start: Number(file.start), end: Number(file.end) } : undefined;
          for (const [at, bytes] of (batch.length > 0 ? batch : [data]).entries())
            yield { index: sourceIndex + at, data: bytes, file: local, last, missing };
          silentMs = 0;
        }
      } catch (error) {
        if (!silence.signal.aborted) throw error;
        throw new SynodError('unavailable', `${address} sent nothing for ${SILENCE_MS / 1000} s`, { cause: error });
      } finally {
        clearInterval(timer);
      }
    },
  };
}
