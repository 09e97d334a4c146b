import type { ServiceHandlers } from '@synod/rpc';
import { RELEASE } from '@synod/runtime';
import type { ServiceLog } from './service-log';

/** Names of settings that may hold a secret, at any depth. Numbers and switches with such names stay visible. */
const SECRET_NAME = /password|secret|token|credential|header/i;
const HIDDEN = '(hidden)';

export interface NodeParts {
  readonly log: ServiceLog;
  /** Settings that the node runs with. */
  readonly config: object;
}

/** Returns the handlers of the gRPC service `Node`. The handlers check no rights: each service puts its own guard in front of them. */
export function nodeService({ log, config }: NodeParts): Required<ServiceHandlers<'synod.node.v1.Node'>> {
  return {
    GetLog: ({ limit }) => ({ lines: log.tail.newest(limit) }),
    GetSettings: () => ({
      release: RELEASE,
      settings: Object.entries(config).flatMap(([name, value]) =>
        value === undefined ? [] : { name, value: JSON.stringify(shown(name, value), shown) },
      ),
    }),
  };
}

/** Returns a value as it may leave the node, in a form that JSON can hold. */
function shown(name: string, value: unknown): unknown {
  if (value === undefined || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (SECRET_NAME.test(name)) return HIDDEN;
  if (typeof value === 'string') return value.replaceAll(/\/\/[^/@\s]+@/g, `//${HIDDEN}@`);
  if (typeof value === 'bigint') return String(value);
  return value instanceof Set ? [...value] : value;
}
