import { WatchCursors, type WatchPosition } from './watch-cursor';

const cursors = new WatchCursors('cluster', { key: Buffer.from('user/'), isPrefix: true });

// Applications keep cursors, so these texts never change.
it.each<[string, WatchPosition, string]>([
  ['after a commit', { ts: 2n ** 58n }, 'AuXFaZTK4j0tBAAAAAAAAADsoTjx'],
  ['in a snapshot', { ts: 7n, lastKey: Buffer.from('user/grace') }, 'AuXFaZTK4j0tAAAAAAAAAAd1c2VyL2dyYWNlFeii8w'],
  ['in a drop', { ts: 7n, lastDroppedKey: Buffer.from('user/ada') }, 'A-XFaZTK4j0tAAAAAAAAAAd1c2VyL2FkYY-r4Es'],
])('the cursor of a watch %s keeps its text', (_, position, frozen) => {
  expect([cursors.format(position), cursors.parse(frozen)]).toEqual([frozen, position]);
});
