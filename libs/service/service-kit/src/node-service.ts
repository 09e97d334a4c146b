import type { nodeV1 } from '@synod/messages';
import type { ServiceHandlers } from '@synod/rpc';
import { COMMIT, RELEASE } from '@synod/runtime';
import type { ServiceLog } from './service-log';
import type { Vitals } from './vitals';

/** Pattern for the names of settings, including nested ones, that may hold a secret. Numeric and boolean values are never hidden. */
const SECRET_NAME = /password|secret|token|credential|header/i;
const HIDDEN = '(hidden)';

export interface NodeParts {
  readonly log: ServiceLog;
  /** Settings that the node runs with. */
  readonly config: object;
  readonly vitals: Pick<Vitals, 'report'>;
  /** Returns the reason why the node is not ready; undefined if the node is ready. */
  readonly obstacle: () => string | undefined;
  readonly isOverloaded: () => boolean;
  /** Returns the text of the page `/metrics`. */
  readonly metrics: () => Promise<string>;
  /** Returns the node's leadership details; undefined if the node is not the leader of its service. */
  readonly leadership?: () => nodeV1.Leadership | undefined;
}

/** Returns the handlers of the gRPC service `Node`. The handlers check no rights: each service puts its own guard in front of them. */
export function nodeService(parts: NodeParts): Required<ServiceHandlers<'synod.node.v1.Node'>> {
  const { log, config, vitals, obstacle, isOverloaded, metrics, leadership } = parts;
  return {
    GetVitals: async ({ afterMs, withMetrics }) => ({
      metrics: withMetrics ? await metrics() : '',
      ...(await vitals.report(Number(afterMs))),
      release: RELEASE,
      commit: COMMIT,
      obstacle: obstacle() ?? '',
      overloaded: isOverloaded(),
      leadership: leadership?.() ?? null,
    }),
    Echo: ({ padding }) => ({ padding }),
    GetLog: ({ limit }) => ({ lines: log.tail.newest(limit) }),
    GetSettings: () => ({
      release: RELEASE,
      settings: Object.entries(config).flatMap(([name, value]) =>
        value === undefined ? [] : { name, value: JSON.stringify(shown(name, value), shown) },
      ),
    }),
  };
}

/** Returns a setting's value in a JSON-compatible form, with secrets redacted. */
function shown(name: string, value: unknown): unknown {
  if (value === undefined || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (SECRET_NAME.test(name)) return HIDDEN;
  if (typeof value === 'string') return value.replaceAll(/\/\/[^/@\s]+@/g, `//${HIDDEN}@`);
  if (typeof value === 'bigint') return String(value);
  return value instanceof Set ? [...value] : value;
}
