import { SynodError } from '@synod/runtime';
import type { IncomingCall, MessageSink } from '../server/incoming-call';

/**
 * Time limit for authenticating the caller of a stream. Must be shorter than the client's timeout for an unresponsive server, because the
 * server sends nothing during authentication.
 */
const IDENTIFY_MS_MAX = 750;
/** Minimum size that each buffered message counts for, in bytes. Without a minimum, the buffer could hold any number of empty messages. */
const HELD_MESSAGE_BYTES_MIN = 1_024;
/** Pattern of the gRPC status text with which a server rejects a stream before handling any of its messages. */
const REJECTION = /^stream rejected as (unauthenticated|unavailable|overloaded): (.*)$/s;

/**
 * Authenticates the caller, and then delivers the call's messages to `sink`. During authentication, buffers up to `heldBytesMax` bytes
 * without decoding them.
 * @throws {SynodError} if authentication fails; no message reaches `sink` in this case
 */
export async function receiveIdentified(
  call: IncomingCall,
  sink: MessageSink,
  identify: () => unknown,
  heldBytesMax: number,
): Promise<void> {
  try {
    const identified = identify();
    if (identified instanceof Promise) await holdUntil(identified, call, sink, heldBytesMax);
    else call.receive(sink);
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    throw new SynodError(error.kind, `stream rejected as ${error.kind}: ${error.message}`);
  }
}

/**
 * Parses a stream's gRPC status text back into the error that `receiveIdentified` threw on the server. Returns undefined if the stream
 * ended for another reason.
 */
export function rejectionIn(details: string): SynodError | undefined {
  const [, kind, message = ''] = REJECTION.exec(details) ?? [];
  return kind === undefined ? undefined : new SynodError(kind as SynodError['kind'], message);
}

async function holdUntil(
  identified: Promise<unknown>,
  call: IncomingCall,
  sink: MessageSink,
  bytesMax: number,
): Promise<void> {
  const held: (() => void)[] = [];
  let holding = true;
  let timer: NodeJS.Timeout | undefined;
  const gaveUp = new Promise<never>((_, reject) => {
    const giveUp = (): void =>
      reject(new SynodError('unavailable', 'the credentials are still being checked; try again'));
    timer = setTimeout(giveUp, IDENTIFY_MS_MAX);
    let heldBytes = 0;
    call.receive({
      message: (bytes) => {
        if (!holding) return sink.message(bytes);
        heldBytes += Math.max(bytes.length, HELD_MESSAGE_BYTES_MIN);
        held.push(() => sink.message(bytes));
        if (heldBytes > bytesMax) giveUp();
      },
      arriving: () => (holding ? undefined : sink.arriving?.()),
      ended: () => (holding ? void held.push(() => sink.ended()) : sink.ended()),
    });
  });
  await Promise.race([identified, gaveUp]).finally(() => clearTimeout(timer));
  holding = false;
  for (const deliver of held.splice(0)) deliver();
}
