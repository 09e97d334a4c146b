/**
 * Table of all format and protocol numbers. A number rises whenever the release before could not read the new bytes, and is never reused.
 * Source: Pebble, `format_major_version.go`.
 */

/**
 * Store versions. The store version is a setting of the cluster: it limits the features that nodes may use, so that the nodes of an earlier
 * release understand them during a rolling upgrade. `synod upgrade finalize` raises it to `STORE_VERSION`, from any earlier version.
 * `peerProtocol` is the lowest version of the storage nodes' peer protocol that implies support for the store version.
 */
export const STORE_VERSIONS = [
  { version: 1, peerProtocol: 3, features: [] },
  { version: 2, peerProtocol: 4, features: ['moves', 'garbage-collection', 'time-to-live', 'replica-digests'] },
  {
    version: 3,
    peerProtocol: 5,
    features: ['values-stored-once', 'jobs-on-the-store', 'outvoting', 'repair-before-promotion'],
  },
  { version: 4, peerProtocol: 6, features: ['joint-configurations', 'disputed-rows', 'comparison-after-upgrade'] },
] as const;

export type StoreFeature = (typeof STORE_VERSIONS)[number]['features'][number];

/** Newest store version that this program supports. */
export const STORE_VERSION: number = STORE_VERSIONS.length;

const FIRST_VERSIONS = Object.fromEntries(
  STORE_VERSIONS.flatMap(({ version, features }) => features.map((feature) => [feature, version])),
) as Record<StoreFeature, number>;

/** Reports whether the nodes of a cluster at `storeVersion` may use a feature. */
export function storeSupports(storeVersion: number, feature: StoreFeature): boolean {
  return storeVersion >= FIRST_VERSIONS[feature];
}

/** Returns the lowest peer protocol version that a storage node accepts in a cluster at `storeVersion`. */
export function storagePeerProtocol(storeVersion: number): number {
  return (STORE_VERSIONS.findLast(({ version }) => version <= storeVersion) ?? STORE_VERSIONS[0]).peerProtocol;
}
