import { createHash } from 'node:crypto';
import { serviceDefinition } from '@synod/messages';
import type { GrpcChannels, OwnerSecret } from '@synod/rpc';
import { SynodError } from '@synod/runtime';

const FETCH_MS = 10_000;

/**
 * Downloads a user program from a master.
 * @param secret opens the pieces. They are plain until an upgrade is finalized; the hash decides in either case.
 * @throws {SynodError} `corrupt` if the bundle does not have the hash `sha256`
 */
export async function fetchBundle(
  channels: GrpcChannels,
  master: string,
  sha256: Buffer,
  secret?: OwnerSecret,
): Promise<Buffer> {
  const { GetBundle } = serviceDefinition('synod.mapreduce.v1.Master');
  const pieces: Buffer[] = [];
  const options = { deadlineMs: FETCH_MS, idempotent: true };
  for await (const { data } of channels.callServerStream(master, GetBundle, { sha256 }, options))
    pieces.push(secret?.open(`bundle ${sha256.toString('hex')}`, data) ?? data);
  const bundle = Buffer.concat(pieces);
  if (createHash('sha256').update(bundle).digest().equals(sha256)) return bundle;
  throw new SynodError('corrupt', `the bundle ${sha256.toString('hex')} arrived damaged from ${master}`);
}
