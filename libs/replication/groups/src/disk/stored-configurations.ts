import type { PointReader, PointTransaction } from '@synod/runtime';
import type { GroupConfiguration, GroupId } from '../api';

/** Key prefix for group configurations in the store. */
const PREFIX = Buffer.from([0x00, 0x00]);

/**
 * Returns the configuration of a group, including all changes that this node has applied. Returns undefined if the configuration has never
 * changed.
 */
export function readConfiguration(reader: PointReader, group: GroupId): GroupConfiguration | undefined {
  const bytes = reader.get(key(group));
  return bytes === undefined ? undefined : (JSON.parse(bytes.toString()) as GroupConfiguration);
}

/**
 * Writes the configuration of a group. Call it in the transaction that applies the change or installs the snapshot, so that the
 * configuration and the applied index always agree.
 */
export function writeConfiguration(
  transaction: PointTransaction,
  group: GroupId,
  configuration: GroupConfiguration,
): void {
  transaction.put(key(group), Buffer.from(JSON.stringify(configuration)));
}

export function removeConfiguration(transaction: PointTransaction, group: GroupId): void {
  transaction.remove(key(group));
}

function key(group: GroupId): Buffer {
  return Buffer.concat([PREFIX, Buffer.from(group)]);
}
