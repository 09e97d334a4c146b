import { status } from '@grpc/grpc-js';
import type { Reaction } from './raw-caller';

/** Classification of a server's response to a test request. `admitted` means that the access check passed, even if the request then failed. */
export type Verdict = 'refused' | 'admitted' | 'unimplemented' | 'disconnected' | 'broken';

/** Fields in which streams report the failure of a single request. */
interface StreamResponse {
  readonly responses?: readonly { readonly error?: { readonly kind: string; readonly message: string } | null }[];
  readonly cancelReason?: string;
  readonly missing?: boolean;
  readonly notices?: readonly { readonly ts: string }[];
}

/** Pattern for etcd's access-denied messages. The status code alone is not enough, because some denials use INVALID_ARGUMENT. */
const ETCD_REFUSAL = /etcdserver: (permission denied|user name is empty|invalid auth token|authentication failed)/;
const BY_STATUS: Partial<Record<number, Verdict>> = {
  // The server has closed a stream without a response.
  [status.OK]: 'refused',
  [status.UNAUTHENTICATED]: 'refused',
  [status.PERMISSION_DENIED]: 'refused',
  [status.UNIMPLEMENTED]: 'unimplemented',
  [status.INTERNAL]: 'broken',
  [status.UNAVAILABLE]: 'broken',
};

/** Classifies a server's response to a call, for example as admitted or refused. Also returns the error text. */
export function judge(reaction: Reaction, decode: (bytes: Buffer) => unknown): { verdict: Verdict; text: string } {
  switch (reaction.kind) {
    case 'disconnected':
      return { verdict: 'disconnected', text: '' };
    case 'status': {
      const { code, details: text } = reaction;
      return { verdict: ETCD_REFUSAL.test(text) ? 'refused' : (BY_STATUS[code] ?? 'admitted'), text };
    }
    case 'message': {
      const { responses, notices, cancelReason = '', missing = false } = decode(reaction.bytes) as StreamResponse;
      if (notices?.[0]?.ts === '0') return { verdict: 'refused', text: '' };
      const { kind = '', message: text = cancelReason } = responses?.[0]?.error ?? {};
      const refused = missing || ['unauthenticated', 'permission-denied'].includes(kind) || ETCD_REFUSAL.test(text);
      return { verdict: refused ? 'refused' : 'admitted', text };
    }
  }
}
