import { serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import type { Clock, LogFields, Timers, Tracer } from '@synod/runtime';
import { type Guard, SecureGuard } from './guard';
import { Rights } from './rights';

/** Creates the guard of a node in a secure cluster. The guard asks the coordination service about users. */
export function clusterGuard(ports: {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tracer?: Tracer | undefined;
  readonly coordination: Pick<EtcdCoordination, 'read'>;
  readonly refusals: { note(kind: string, fields: LogFields): void };
}): Guard {
  const { Resolve } = serviceDefinition('synod.consensus.v1.Access');
  return new SecureGuard({
    clock: ports.clock,
    timers: ports.timers,
    tracer: ports.tracer,
    refused: ({ kind, message }, request) => ports.refusals.note(kind, { ...request, reason: message }),
    resolve: async (credential) => {
      const { user, root, permissions, job } = await ports.coordination.read(Resolve, credential);
      if (user === '') return undefined;
      const rights = root ? Rights.ALL : Rights.fromPermissions(permissions);
      return { kind: 'user', name: user, rights, job: job === '' ? undefined : job };
    },
  });
}
