import { type ClientService, type etcdserverpb, serviceDefinition } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { EtcdError } from '../../state/errors';
import { callerOf } from './caller-of';
import { asStatus, type ServedMember } from '../member';

/** Handler of any gRPC method. */
type AnyHandler = (...args: [...unknown[], CallContext]) => unknown;

/**
 * Methods that clients may call on a learner: status requests, local reads and snapshots. A learner rejects all other client calls.
 * Source: etcd, v3rpc/interceptor.go.
 */
const ANSWERED: Readonly<Record<string, (request: unknown) => boolean>> = {
  '/etcdserverpb.KV/Range': (request) => (request as etcdserverpb.RangeRequest__Output).serializable,
  '/etcdserverpb.Maintenance/Status': () => true,
  '/etcdserverpb.Maintenance/Snapshot': () => true,
};

/**
 * Wraps a service's handlers to reject most client calls while this member is a learner. A learner's state may be stale. Calls from Synod's
 * own services are still accepted.
 */
export function withLearnerCheck<Name extends ClientService, Handlers extends ServiceHandlers<Name>>(
  name: Name,
  handlers: Handlers,
  member: ServedMember,
): Handlers {
  const methods = serviceDefinition(name) as Readonly<
    Record<string, { path: string; responseStream: boolean; requestStream: boolean }>
  >;
  return Object.fromEntries(
    Object.entries(handlers as unknown as Readonly<Record<string, AnyHandler>>).map(([method, handler]) => {
      const { path = '', responseStream = false, requestStream = false } = methods[method] ?? {};
      const answered = ANSWERED[path];
      const check = (args: readonly unknown[]): void => {
        if (!member.isLearner || answered?.(args[0]) === true) return;
        if (callerOf(args.at(-1) as CallContext).identity === 'service') return;
        throw asStatus(new EtcdError('learner-not-served'));
      };
      const call: AnyHandler = (...args) => {
        check(args);
        return handler(...args);
      };
      const stream: AnyHandler = async function* (...args) {
        check(args);
        yield* handler(...args) as AsyncIterable<unknown>;
      };
      return [method, responseStream && !requestStream ? stream : call];
    }),
  ) as unknown as Handlers;
}
