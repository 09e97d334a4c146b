import type { BrokenLink, LinkGroup } from '@synod/metadata';
import { escapeBytes } from '../format';

/** Number of links of a group that a sentence names. */
const NAMED_MAX = 12;

/** Describes broken links for a terminal, as in `the link between consensus-1 and consensus-2 is broken`. */
export function linksText({ hosts, links }: LinkGroup): string {
  const pairOf = ({ ends }: BrokenLink): string => ends.map(({ nodeId }) => nodeId).join(' and ');
  const relayOf = ({ via }: BrokenLink): string => (via.length === 0 ? '' : ` (relayed by ${via.join(', ')})`);
  const named = links.slice(0, NAMED_MAX).map((link) => `${pairOf(link)}${relayOf(link)}`);
  const more = links.length > NAMED_MAX ? `, and ${links.length - NAMED_MAX} more` : '';
  const text =
    hosts === undefined
      ? links.map((link) => `the link between ${pairOf(link)} is broken${relayOf(link)}`).join('; ')
      : `${links.length} links between the machines ${hosts.join(' and ')} are broken: ${named.join(', ')}${more}`;
  return escapeBytes(Buffer.from(text));
}
