import { type TlsFiles, TlsMaterial } from '@synod/rpc';
import { type Log, RefusalLog, SynodError, systemClock } from '@synod/runtime';
import type { MetricSet } from './metric-set';
import { UsageError } from './usage-error';

/** TLS certificate files of a node, for each kind of connection. A kind of connection that has no files is not encrypted. */
export interface NodeTlsFiles {
  /** TLS certificate files for the client port and the status port. */
  readonly clients?: TlsFiles | undefined;
  /** TLS files for incoming and outgoing peer connections. */
  readonly peers?: TlsFiles | undefined;
  /** TLS files for calls to other services. */
  readonly calls?: TlsFiles | undefined;
}

/** Loaded TLS certificates of a node, for each kind of connection in `NodeTlsFiles`. */
export type NodeTls = Readonly<Record<keyof NodeTlsFiles, TlsMaterial | undefined>> & { close(): void };

/** Creates a service's log of rejected callers, and exports the number of rejections as a metric. */
export function countedRefusals(log: Log, metrics: MetricSet): RefusalLog {
  const refusals = new RefusalLog(log, systemClock);
  metrics.counter('synod_refusals_total', 'Refused connections and requests, by kind.', ['kind'], () =>
    [...refusals.totals()].map(([kind, value]) => ({ labels: { kind }, value })),
  );
  return refusals;
}

/**
 * Loads the certificates of a node, and exports their expiry as a metric. The caller must close the result.
 * @throws {UsageError} if a file cannot be used; the message contains the name of the setting
 */
export function openTls(
  files: NodeTlsFiles,
  { log, metrics, refusals }: { readonly log: Log; readonly metrics: MetricSet; readonly refusals: RefusalLog },
): NodeTls {
  const open = (each: TlsFiles | undefined): TlsMaterial | undefined => {
    try {
      return each && new TlsMaterial(each, log, refusals);
    } catch (error) {
      throw error instanceof SynodError ? new UsageError(error.message) : error;
    }
  };
  const [clients, peers] = [open(files.clients), open(files.peers)];
  const calls = files.calls === files.clients ? clients : open(files.calls);
  const all = [clients, peers, calls].filter((material) => material !== undefined);
  const expiryMs = (): number => Math.min(...all.map((material) => material.expiryMs));
  if (expiryMs() < Infinity) {
    const help = 'Earliest expiry of the certificates of this node and their authority, in seconds since 1970.';
    metrics.gauge('synod_certificate_expiry_timestamp_seconds', help, [], () => [
      { labels: {}, value: expiryMs() / 1_000 },
    ]);
  }
  return { clients, peers, calls, close: () => all.forEach((material) => material.close()) };
}
