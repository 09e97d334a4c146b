// The worker thread. It answers each `Seek` with a `Frame`; the page sends the next request only after the answer.
import { Player, type Seek } from '../src/engine/player';

const player = new Player();

addEventListener('message', ({ data }: MessageEvent<Seek>) => {
  // `reportError` raises the worker's `error` event in the page.
  player.seek(data).then((frame) => postMessage(frame), reportError);
});
