import { ORDERED_PREFIX, RESTORE_MARKERS } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { sha256 } from './files';
import type { Manifest } from './manifest';

/** Marker key that exists in the store only while a restore is unfinished. */
export const MARKER_KEY = RESTORE_MARKERS.keys;

/**
 * Progress marker of a restore, kept in the target store. Updates use compare-and-set: if two restores run at once, the slower one fails
 * an update and stops. Only the first update allows for a foreign one, since an interrupted restore can have left one on its way.
 */
export class RestoreMarker {
  /** Prefix of the restore marker's value. The prefix identifies the backup, and is followed by the number of restored parts. */
  private readonly label: string;
  /** Fields of the label that stay the same if other files give the same moment. */
  private readonly momentFields: readonly string[] | undefined;
  private value: string | undefined;
  private hasUpdated = false;

  constructor(
    private readonly store: StoreClient,
    { clusterId, timestamp, fromFolders, parts }: Manifest,
    /** Moment to restore, if changes are added to the backup. */
    moment?: { readonly timestamp: bigint; readonly digest: string },
  ) {
    // Different sets of folders can give different backups with the same timestamp.
    const contents = fromFolders === undefined ? '' : `contents ${sha256(JSON.stringify(parts)).slice(0, 16)}, `;
    const changes = moment === undefined ? '' : `--at ${moment.timestamp}, changes ${moment.digest}, `;
    this.momentFields = moment && [`cluster ${clusterId}`, `--at ${moment.timestamp}`];
    this.label = `cluster ${clusterId}, timestamp ${timestamp}, ${contents}${changes}part `;
  }

  /**
   * Marks an empty store as being restored, or resumes an interrupted restore of the same backup.
   * @returns the number of backup parts that are already restored
   * @throws {SynodError} `failed-precondition` if the store contains any other data
   */
  async claim(): Promise<number> {
    this.value = (await this.store.direct.get(Buffer.from(MARKER_KEY))).value?.toString();
    if (this.value?.startsWith(this.label) === true) return Number(this.value.slice(this.label.length));
    const fields = this.value?.split(', ') ?? [];
    // The same rows come in another order, so all are written again.
    if (this.momentFields?.every((field) => fields.includes(field)) === true) return 0;
    if (this.value !== undefined)
      throw refusal(
        `the restore of another backup is unfinished (${this.value}); finish that restore, or ${NEW_CLUSTER}`,
      );
    if (!(await this.isEmpty())) throw refusal(`the store is not empty; ${NEW_CLUSTER}`);
    await this.advance(0);
    return 0;
  }

  advance(finishedParts: number): Promise<void> {
    return this.replace(`${this.label}${finishedParts}`);
  }

  remove(): Promise<void> {
    return this.replace(undefined);
  }

  private async isEmpty(): Promise<boolean> {
    if (await this.hasKeys('')) return false;
    return !(await this.store.spans.exists()) || !(await this.hasKeys(ORDERED_PREFIX));
  }

  private async hasKeys(prefix: string): Promise<boolean> {
    // The marker of an interrupted restore can have arrived since it was read.
    for await (const { rows } of this.store.pages(rangeOf({ prefix }), { limit: 2, keysOnly: true }))
      if (rows.some(({ key }) => key.toString() !== MARKER_KEY)) return true;
    return false;
  }

  private async replace(value: string | undefined): Promise<void> {
    const isWritten =
      (await this.swap(this.value, value)) ||
      (!this.hasUpdated && (await this.swap(this.afterLateUpdate(value), value)));
    if (!isWritten)
      throw new SynodError('conflict', 'another restore has written to this cluster; run only one restore at a time');
    this.value = value;
    this.hasUpdated = true;
  }

  /** Returns the value that the next update of an interrupted restore writes. Its label differs from ours if it read other files. */
  private afterLateUpdate(ownUpdate: string | undefined): string | undefined {
    if (this.value === undefined || this.value.startsWith(this.label)) return ownUpdate;
    return this.value.replace(/\d+$/, (parts) => String(Number(parts) + 1));
  }

  private async swap(before: string | undefined, after: string | undefined): Promise<boolean> {
    const [expected, value] = [before, after].map((text) => (text === undefined ? undefined : Buffer.from(text)));
    const swap = { kind: 'compare-and-set', key: Buffer.from(MARKER_KEY), expected, value } as const;
    return (await this.store.direct.mutate(swap)).outcome === 'written';
  }
}

const NEW_CLUSTER = 'start a new cluster with "synod up --data NEW_FOLDER"';

function refusal(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
