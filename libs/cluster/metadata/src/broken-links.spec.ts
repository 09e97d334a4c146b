import { brokenLinks, groupLinks, type LinkedNode } from './broken-links';
import type { Service, UnreachableNode } from './metadata';

const SERVICE: Record<string, Service> = { c: 'consensus', s: 'storage-shard', t: 'txn-coordinator' };

/** Returns the end that a text such as `s2` or `s2 c3` names: the letter of its service, its machine, and its relay. */
function endOf(text: string): UnreachableNode {
  const [nodeId = '', via] = text.split(' ');
  return { service: SERVICE[nodeId.slice(0, 1)] as Service, nodeId, via };
}

function aNode(name: string, ...unreachable: string[]): LinkedNode {
  return { ...endOf(name), address: `m${name.slice(1)}:2500`, unreachable: unreachable.map(endOf) };
}

function summary(...nodes: LinkedNode[]): string[] {
  return brokenLinks(nodes).map(({ ends, via }) => [ends.map(({ nodeId }) => nodeId).join('-'), ...via].join(' '));
}

describe('a broken link', () => {
  it('appears once, whether one end reports it or both', () => {
    expect(summary(aNode('s10', 'c1'), aNode('c2', 'c1'), aNode('s9', 'c1'), aNode('c1', 'c2'))).toEqual([
      'c1-c2',
      'c1-s9',
      'c1-s10',
    ]);
  });

  it('needs a running node at its other end', () => {
    const namesake = { ...aNode('s2'), nodeId: 'c2' };
    expect(summary(aNode('c1', 'c2', 'c1'), namesake)).toEqual([]);
  });

  it('counts as relayed only if each end that reports it has a relay', () => {
    expect(summary(aNode('s1', 's2 c3'), aNode('s2', 's1 c3'))).toEqual(['s1-s2 c3']);
    expect(summary(aNode('s1', 's2 c3'), aNode('s2', 's1'))).toEqual(['s1-s2']);
  });
});

it('links between the same two machines form a group, and all others stand alone', () => {
  const nodes = [aNode('c1', 'c2', 'c3'), aNode('c2'), aNode('c3'), aNode('s1', 'c2', 'c1'), aNode('t1', 'c1')];
  expect(groupLinks(brokenLinks(nodes)).map(({ hosts, links }) => [hosts, links.length])).toEqual([
    [['m1', 'm2'], 2],
    [undefined, 1],
    [undefined, 1],
    [undefined, 1],
  ]);
});
