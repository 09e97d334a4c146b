import type { GroupConfiguration } from '../api';
import { QuickestPeer } from './quickest-peer';

function groupOn(...nodes: string[]): GroupConfiguration {
  const members = nodes.map((nodeId, index) => ({ replicaId: index + 1, nodeId, incarnation: '', learner: false }));
  return { version: 0, highestId: nodes.length, members };
}

it('the quickest peer loses its place only to a peer that has beaten it, or when it leaves', () => {
  const [near, far] = [groupOn('self', 'a', 'b'), groupOn('self', 'y', 'z')];
  const peer = new QuickestPeer();
  peer.won('a', near);
  peer.won('z', far);
  expect([peer.replicaIn(near), peer.replicaIn(far)]).toEqual([2, undefined]);
  peer.won('b', near);
  expect(peer.replicaIn(near)).toBe(3);
  peer.forget('b');
  peer.won('z', far);
  expect(peer.replicaIn(far)).toBe(3);
});
