const SEPARATOR = ' via ';

/** Way to a node through a consensus member. Both addresses are `host:port`. */
export interface Relayed {
  readonly node: string;
  readonly member: string;
}

/** Returns the address under which a `Transport` and `Channels` reach a node through a member's tunnel. */
export function relayedAddress({ node, member }: Relayed): string {
  return `${node}${SEPARATOR}${member}`;
}

/** Returns the parts of a relayed address; undefined for a direct one. */
export function parseRelayed(address: string): Relayed | undefined {
  const at = address.indexOf(SEPARATOR);
  return at < 0 ? undefined : { node: address.slice(0, at), member: address.slice(at + SEPARATOR.length) };
}
