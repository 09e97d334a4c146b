// Every program of Synod names its release when it opens a stream of batches or of watches:
//
//   synod-release: 0.6.0; store-version=8
//
// Invariant `sdk-knows-the-rules`: a node serves no SDK that is older than the cluster's store version. Such an SDK would write past the
// rules that it does not know. Clients of plain gRPC and of etcd name no release, and are always served.
import { SynodError } from '../errors';
import { STORE_VERSION } from '../formats';
import { RELEASE } from '../release';

export interface Greeting {
  readonly release: string;
  /** Newest store version that the program supports. */
  readonly storeVersion: number;
}

const HEADER = 'synod-release';
const HEADER_VALUE = /^([\w.+-]{1,64}); store-version=(\d{1,4})$/;

/** Metadata by which this program names its release. */
export const GREETING_METADATA: Readonly<Record<string, string>> = {
  [HEADER]: `${RELEASE}; store-version=${STORE_VERSION}`,
};

/** Greeting that stands for the releases that send none. */
export const NO_GREETING: Greeting = { release: '0.5.0 or earlier', storeVersion: 7 };

/** Returns the greeting of a gRPC call, or `NO_GREETING` if it has no valid one. */
export function greetingOf(call: { metadata(key: string): string | undefined }): Greeting {
  const [, release, storeVersion] = HEADER_VALUE.exec(call.metadata(HEADER) ?? '') ?? [];
  return release === undefined ? NO_GREETING : { release, storeVersion: Number(storeVersion) };
}

/**
 * Refuses an SDK that does not support the cluster's store version.
 * @param clusterVersion undefined while the node has not read it
 * @throws {SynodError} `unimplemented`; `unavailable` if the node cannot know yet
 */
export function checkGreeting({ release, storeVersion }: Greeting, clusterVersion: number | undefined): void {
  if (storeVersion >= (clusterVersion ?? STORE_VERSION)) return;
  if (clusterVersion === undefined) throw new SynodError('unavailable', 'the node has not read the store version yet');
  // Not `failed-precondition`: an SDK takes that kind for an expired session, and would repeat its write until the time limit.
  throw new SynodError(
    'unimplemented',
    `this program uses Synod ${release}, but the cluster has finalized an upgrade to store version ${clusterVersion}; ` +
      `install release ${RELEASE} of the package synod, and restart the program`,
    { reason: 'outdated-sdk' },
  );
}
