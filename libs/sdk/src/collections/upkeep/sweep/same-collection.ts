import type { Row } from '@synod/messages';
import { decodeDefinition, type Definition } from '@synod/records';
import type { Call } from '@synod/runtime';
import { SnapshotView } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Context } from '../../context';

/**
 * Keeps long work within the collection in which it began. After a drop, a declaration or a restore may bring an equal definition and the
 * same keys, so only the history of the definition tells the two collections apart.
 */
export class SameCollection {
  /** Newest version of the definition that is known to belong to the collection; 0 before the first. */
  version: Timestamp = 0n;

  constructor(
    private readonly context: Context,
    private readonly nextCall: () => Call,
  ) {}

  /**
   * Returns the definition in a row. Reads nothing unless the definition has changed.
   * @throws {SynodError} `not-found` if the collection was dropped since the first call
   */
  async definitionIn(row: Row | undefined): Promise<Definition> {
    const definition = this.context.reader.definitionIn(row);
    const { version } = row as Row;
    const confirmed = this.version;
    if (confirmed !== 0n) for (let later = version; later > confirmed;) later = await this.versionBefore(later);
    if (version > this.version) this.version = version;
    return definition;
  }

  private async versionBefore(version: Timestamp): Promise<Timestamp> {
    const { store, layout } = this.context;
    const [row] = await new SnapshotView(store.reader, version - 1n, this.nextCall).read([layout.prefix]);
    if (row !== undefined && decodeDefinition(layout.name, row.value).dropping !== true) return row.version;
    throw layout.error(
      'not-found',
      'it was dropped during this call, which leaves the new collection of that name alone',
      {
        reason: 'collection-not-found',
      },
    );
  }
}
