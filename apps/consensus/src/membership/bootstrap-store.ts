import type { GroupConfiguration, Member } from '@synod/groups';
import { type Disk, FORMATS, SynodError } from '@synod/runtime';

/**
 * Bootstrap record: the cluster id, the initial members, and the ids of their data folders. The record never changes, and is identical on
 * all initial members.
 */
export interface BootstrapRecord {
  readonly clusterId: string;
  /** Initial members, sorted by node id. */
  readonly members: readonly Member[];
  /** Member list that this node received when it joined an existing cluster. */
  readonly joined?: GroupConfiguration;
  /** Token of the cluster, from `--initial-cluster-token`; undefined if the cluster has no token. */
  readonly token?: string;
}

const FOLDER = 'founding';
const NAME = 'founding.json';

/** Stores the bootstrap record on this node's disk. The record is written once and never changed. */
export class BootstrapStore {
  constructor(private readonly disk: Disk) {}

  /**
   * Reads the bootstrap record; undefined if there is none.
   * @throws {SynodError} `corrupt` if the file is damaged; `failed-precondition` if another release wrote it
   */
  async read(): Promise<BootstrapRecord | undefined> {
    if (!(await this.disk.list(FOLDER)).includes(NAME)) return undefined;
    const file = await this.disk.open(`${FOLDER}/${NAME}`);
    try {
      return parse((await file.read(0, await file.size())).toString());
    } finally {
      await file.close();
    }
  }

  /** Writes the bootstrap record. Resolves once the record is durable. A crash leaves no partial record. */
  async write(record: BootstrapRecord): Promise<void> {
    await this.disk.makeFolder(FOLDER);
    const file = await this.disk.open(`${FOLDER}/${NAME}.new`, { create: true });
    await file.truncate(0);
    await file.write(
      0,
      Buffer.from(`${JSON.stringify({ format: FORMATS.bootstrapRecord, ...record }, undefined, 2)}\n`),
    );
    await file.sync();
    await file.close();
    await this.disk.rename(`${FOLDER}/${NAME}.new`, `${FOLDER}/${NAME}`);
    await this.disk.syncDirectory(FOLDER);
    await this.disk.syncDirectory('');
  }
}

function parse(text: string): BootstrapRecord {
  const damaged = (detail: string): SynodError =>
    new SynodError(
      'corrupt',
      `${FOLDER}/${NAME} in the data folder ${detail}; restore it from a backup of this folder`,
    );
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch (cause) {
    throw new SynodError('corrupt', damaged('is not JSON').message, { cause });
  }
  if (typeof found !== 'object' || found === null || !('format' in found)) throw damaged('has no format number');
  if (found.format !== FORMATS.bootstrapRecord) {
    throw new SynodError(
      'failed-precondition',
      `${FOLDER}/${NAME} in the data folder has format ${String(found.format)}, this release reads ${FORMATS.bootstrapRecord}: start the release that wrote it`,
    );
  }
  const { clusterId, members, joined, token } = found as {
    clusterId?: unknown;
    members?: unknown;
    joined?: GroupConfiguration;
    token?: unknown;
  };
  if (typeof clusterId !== 'string' || !Array.isArray(members) || !members.every(isMember)) {
    throw damaged('lacks the cluster id or its members');
  }
  return {
    clusterId,
    members,
    ...(joined === undefined ? {} : { joined }),
    ...(typeof token === 'string' ? { token } : {}),
  };
}

function isMember(value: unknown): value is Member {
  if (typeof value !== 'object' || value === null) return false;
  const { replicaId, nodeId, incarnation } = value as Partial<Record<keyof Member, unknown>>;
  return Number.isInteger(replicaId) && typeof nodeId === 'string' && typeof incarnation === 'string';
}
