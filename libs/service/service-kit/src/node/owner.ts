import { type Coordination, jobKeys, RangeMirror } from '@synod/metadata';
import { ensureSecret, type OwnerSecret } from '@synod/rpc';
import type { OpenNode } from './node';

/** Account that runs a master or worker on loopback without users. Invariant `code-comes-from-the-owner`. */
export interface Owner {
  readonly secret: OwnerSecret;
  /** False only during an upgrade, while nodes and clients of the previous release may take part. They cannot prove their account. */
  readonly isRequired: boolean;
}

/** Remedy for a master and a worker that cannot prove one account to each other. */
export const SAME_OWNER_ADVICE =
  'run this release under one account on masters and workers, or give them one SYNOD_SECRET_FILE; on several machines, give all of them --certs-dir or --insecure-listen';

interface OwnerSettings {
  readonly certsDir?: string | undefined;
  readonly insecureListen: boolean;
}

/**
 * Returns the owner of a master or worker; undefined if the cluster has users, or is open to other machines.
 *
 * Every account can write to the coordination service, so its store version cannot say whether proofs are required. The format of the
 * node's own folder does. A new folder has the newest format. One of the previous release gets it when the job journal has been sealed.
 * @param coordination undefined for a node without a cluster
 * @throws {SynodError} `failed-precondition` if the account can have no secret
 */
export async function openOwner(
  node: OpenNode,
  { certsDir, insecureListen }: OwnerSettings,
  coordination: Coordination | undefined,
): Promise<Owner | undefined> {
  if (certsDir !== undefined || insecureListen) return undefined;
  const secret = ensureSecret();
  const { data, options } = node;
  if (coordination === undefined) return { secret, isRequired: true };
  if (data.wasEmpty) await data.recordFormat(options.format);
  if (data.version.format < options.format) {
    const mark = new RangeMirror({ ...node.ports, coordination }, { key: jobKeys.sealed });
    node.onStop('work', () => mark.close());
    mark
      .waitFor(() => mark.get(jobKeys.sealed))
      .then(async () => {
        mark.close();
        if (!node.isStopping) await data.recordFormat(options.format);
      })
      .catch(node.end);
  }
  return {
    secret,
    get isRequired() {
      return data.version.format >= options.format;
    },
  };
}
