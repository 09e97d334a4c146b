import { definitionKeyOf, type Write } from '@synod/messages';
import { type StoreClient, writeConditionally } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';

/** Inserts saved rows of collections. A shard takes them only with the version of their definition, which the restore itself changes. */
export class CollectionRows {
  private founding: Promise<void> | undefined;
  /** Last known version of each definition. */
  private readonly versions = new Map<string, Timestamp>();

  constructor(private readonly client: StoreClient) {}

  /** Writes a row, unless its key exists. Reports whether it did. */
  async insert(write: Write): Promise<boolean> {
    const { direct, spans } = this.client;
    const { key } = write;
    const definition = definitionKeyOf(key) ?? key;
    const name = definition.toString('latin1');
    await (this.founding ??= spans.found(definition));
    for (;;) {
      const checks = [
        { key, version: 0n },
        { key: definition, version: this.versions.get(name) ?? 0n },
      ];
      const { outcome, number: failed } = await writeConditionally(this.client, {
        kind: 'conditional',
        key,
        checks,
        writes: [write],
      });
      if (outcome === 'written' || failed === 0) return outcome === 'written';
      const { value, version } = await direct.get(definition);
      this.versions.set(name, value === undefined ? 0n : version);
    }
  }
}
