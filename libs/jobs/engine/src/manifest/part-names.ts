// Names of the files in an output folder. A part may lie in the folders of its partition, as in `year=2026/shop=a/part-00003.csv`.

/** Maximum number of partitions of one output. */
export const PARTITIONS_MAX = 10_000;
/** Maximum number of files of an output with partitions. Each task writes one file for each partition of its rows. */
export const PARTITION_FILES_MAX = 50_000;

/** Folders of one partition, with a slash after each. No name is hidden, and none leads upwards. */
const PARTITION_PATH = /^(?:[A-Za-z0-9%-][\w.%-]*=[\w.%-]*\/)+$/;

export function isPartName(name: string): boolean {
  return /^part-\d{5,}(\.\w+)*$/.test(name);
}

/** Reports whether a text is a path that the writer of partitions can have made. */
export function isPartitionPath(path: unknown): path is string {
  return typeof path === 'string' && PARTITION_PATH.test(path);
}

/** Reports whether a path, relative to an output folder, is that of a part. */
export function isPartPath(path: string): boolean {
  const [folder, name] = folderAndName(path);
  return isPartName(name) && (folder === '' || isPartitionPath(folder));
}

/** Divides a path after its last slash. */
export function folderAndName(path: string): [folder: string, name: string] {
  const nameAt = path.lastIndexOf('/') + 1;
  return [path.slice(0, nameAt), path.slice(nameAt)];
}

export function tooManyPartitions(): string {
  return `the output would have more than ${PARTITIONS_MAX} partitions; give partitionBy columns with fewer different values, such as a month instead of a time`;
}
