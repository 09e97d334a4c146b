import type { Metrics } from '@synod/service-kit';
import type { StoreUsage } from '@synod/table-engine';

/** Registers the metrics of the store's memory and disk. */
export function exposeStore(metrics: Metrics, store: { readonly usage: StoreUsage }): void {
  const gauge = (name: string, help: string, field: keyof StoreUsage): void =>
    metrics.gauge(name, help, [], () => [{ labels: {}, value: store.usage[field] }]);
  gauge('synod_table_cache_bytes', 'Memory for tables and blocks of the store.', 'cacheBytes');
  gauge('synod_table_cache_limit_bytes', 'Value of --cache-size, given or derived.', 'cacheBytesMax');
  gauge('synod_table_record_bytes', 'Size of the rows in tables, before compression.', 'recordBytes');
  gauge('synod_table_stored_bytes', 'Size of the rows in tables, on the disk.', 'storedBytes');
  metrics.counter('synod_table_loaded_bytes_total', 'Size of the tables that were loaded into memory.', [], () => [
    { labels: {}, value: store.usage.loadedBytes },
  ]);
  metrics.counter(
    'synod_table_blocked_seconds_total',
    'Time for which reads of tables have blocked the event loop.',
    [],
    () => [{ labels: {}, value: store.usage.blockedUs / 1e6 }],
  );
}
