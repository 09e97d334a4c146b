import type { NodeDirectory } from '@synod/metadata';

/** Tells which nodes are near this process, and near each other, by their zones and hosts. */
export class Zones {
  /** Zone of each registered node, by address. Cached until the directory changes. */
  private zones: ReadonlyMap<string, string | undefined> | undefined;

  constructor(
    private readonly directory: Pick<NodeDirectory, 'candidates' | 'onChange'>,
    private readonly own: string | undefined,
  ) {
    directory.onChange(() => (this.zones = undefined));
  }

  /** Reports whether a node is in the zone of this process. */
  readonly isNear = (address: string): boolean => this.own !== undefined && this.zoneOf(address) === this.own;

  /**
   * Sorts nodes by their distance, and keeps the order of equals.
   * @param partner node that they will call. Its host and its zone come before the zone of this process.
   */
  nearestFirst(addresses: readonly string[], partner?: string): readonly string[] {
    if (addresses.length < 2) return addresses;
    const zone = partner && this.zoneOf(partner);
    const host = partner?.slice(0, partner.lastIndexOf(':') + 1);
    const rank = (address: string): number =>
      (zone !== undefined && this.zoneOf(address) === zone ? 4 : 0) +
      (host !== undefined && address.startsWith(host) ? 2 : 0) +
      (this.isNear(address) ? 1 : 0);
    return addresses.toSorted((a, b) => rank(b) - rank(a));
  }

  private zoneOf(address: string): string | undefined {
    this.zones ??= new Map(this.directory.candidates().map((node) => [node.address, node.zone]));
    return this.zones.get(address);
  }
}
