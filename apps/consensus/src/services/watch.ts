import type { CallContext, ResponseWriter, ServiceHandlers } from '@synod/rpc';
import type { etcdserverpb } from '@synod/messages';
import type { Cancel } from '@synod/runtime';
import type { Caller } from '../auth/caller';
import type { Gatekeeper, AccessCheck } from '../auth/gatekeeper';
import { NOBODY, type Authority } from '../state/auth/authority';
import { EtcdError } from '../state/errors';
import { watchedKey, WatchStream, type WatchStreamRequest } from '../watch/watch-stream';
import { callerOf } from './guards/caller-of';
import { decodeWatch } from './wire/decode';
import { encodeWatch } from './wire/encode';
import { statusText, type ServedMember } from './member';
import type { OlderClients } from './older-clients';
import { Pulses } from './pulses';
import { endWithRight } from './guards/end-with-right';
import { refuseExcess } from './guards/secure-watch';

type Create = Extract<WatchStreamRequest, { readonly kind: 'create' }>;

export function watchService(member: ServedMember, olderClients?: OlderClients): ServiceHandlers<'etcdserverpb.Watch'> {
  const pulses = new Pulses(member.node.ports);
  return {
    Watch: (requests, responses, context) => {
      const stream = openStream(member, responses);
      // An aborted call refuses every response. An open stream would retry in a loop that blocks the whole process.
      context.signal.addEventListener('abort', () => stream.close(), { once: true });
      return member.stream(
        context,
        () =>
          serve(member, stream, requests, context)
            .finally(pulses.add(responses, context))
            .finally(olderClients?.add(context)),
        (error) => stream.cancelAll(error.message),
      );
    },
  };
}

function openStream(member: ServedMember, responses: ResponseWriter<etcdserverpb.WatchResponse>): WatchStream {
  const writer = {
    send: (response: Parameters<typeof encodeWatch>[0]) => responses.send(encodeWatch(response, member.header)),
    drained: () => responses.drained(),
  };
  const { host, node } = member;
  return new WatchStream(host.watches, writer, node.ports, host.limits.requestBytesMax, node.watchProgressUs);
}

async function serve(
  member: ServedMember,
  stream: WatchStream,
  requests: AsyncIterable<etcdserverpb.WatchRequest__Output>,
  context: CallContext,
): Promise<void> {
  const { gatekeeper, security } = member.host;
  let authority: Authority = NOBODY;
  // After a change of permissions, end the watches whose users may no longer read the watched range. etcd lets such watches continue.
  const stopListening = gatekeeper.whenChanged((tokens) => {
    // In a secure cluster, a new password also ends the watches that were opened with the old password.
    const user =
      gatekeeper.secure && authority.kind === 'user' && context.token !== undefined ? authority.name : undefined;
    const revoked = tokens.some((event) => event.kind === 'revoked' && event.user === user);
    stream.cancelWhere((key, rangeEnd) => {
      const refusal = revoked
        ? 'invalid-auth-token'
        : gatekeeper.check(gatekeeper.renewed(authority), mayWatch(key, rangeEnd));
      return refusal === undefined ? undefined : statusText(new EtcdError(refusal));
    });
  });
  let stopChecking: Cancel | undefined;
  try {
    if (gatekeeper.secure) stopChecking = await endWithRight(member, context);
    for await (const message of requests) {
      const request = decodeWatch(message);
      if (request === undefined) continue;
      if (request.kind === 'create' && gatekeeper.enabled) {
        const excess = gatekeeper.secure ? refuseExcess(request, stream.size) : undefined;
        const admitted = excess ?? (await admit(gatekeeper, callerOf(context), request));
        if (admitted instanceof EtcdError) {
          const { method, peer } = context;
          security?.refusals.note('watch', { method, peer, reason: admitted.message });
          await stream.refuse(statusText(admitted));
          continue;
        }
        authority = admitted;
      }
      await stream.receive(request);
    }
  } finally {
    stopListening();
    stopChecking?.();
    stream.close();
  }
}

/**
 * Checks whether the caller may watch a range.
 * @returns the identified caller, or the error that rejects the watch
 */
async function admit(gatekeeper: Gatekeeper, caller: Caller, request: Create): Promise<Authority | EtcdError> {
  try {
    const authority = await gatekeeper.authorityOf(caller);
    const refusal = gatekeeper.check(authority, mayWatch(watchedKey(request), request.rangeEnd));
    return refusal === undefined ? authority : new EtcdError(refusal);
  } catch (error) {
    if (error instanceof EtcdError) return error;
    throw error;
  }
}

/** Returns a check that passes if the caller may read every key of the range. */
function mayWatch(key: Buffer, rangeEnd: Buffer): AccessCheck {
  return (authorities, store, authority) => authorities.refuseUse(store, authority, 'read', key, rangeEnd);
}
