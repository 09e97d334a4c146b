import { type Change, withPacked } from '@synod/messages';
import type { ChangeId } from '../../leader/reads/change-log';

const BYTES_MAX = 16 << 20;
/** Approximate memory of a change without its key and value, in bytes. */
const CHANGE_BYTES = 400;

/** Changes that were read and encoded for one connection, kept for the other connections that watch the same keys. */
export class ChangeCache {
  private ofKeys = new WeakMap<ChangeId, Change>();
  private withValues = new WeakMap<ChangeId, Change>();
  private bytes = 0;

  /** @param id entry of a log. A replica whose rows are replaced starts new logs, so no change outlives its row. */
  get(id: ChangeId, { keysOnly }: { readonly keysOnly: boolean }, read: () => Change): Change {
    if (this.bytes > BYTES_MAX) this.clear();
    const changes = keysOnly ? this.ofKeys : this.withValues;
    let change = changes.get(id);
    if (change === undefined) {
      change = withPacked(read());
      changes.set(id, change);
      this.bytes += CHANGE_BYTES + 2 * (change.key.length + (change.value?.length ?? 0));
    }
    return change;
  }

  private clear(): void {
    this.ofKeys = new WeakMap();
    this.withValues = new WeakMap();
    this.bytes = 0;
  }
}
