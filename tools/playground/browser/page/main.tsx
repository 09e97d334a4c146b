import { options, render } from 'preact';
import { formatLink, parseLink } from '../../src/model/link';
import { App } from './app';
import { Playback } from './playback';

/** Quiet time after which the address bar is updated. Browsers limit the rate of such updates. */
const ADDRESS_DELAY_MS = 150;

function openLink(address: string): void {
  const { problems, ...bookmark } = parseLink(new URL(address).hash, RELEASE_ID);
  playback.open(bookmark, problems);
}

/** Updates the address bar with a link to the moment currently shown. */
function updateAddress(): void {
  const { script, frame } = playback;
  if (frame !== undefined) history.replaceState(null, '', formatLink({ script, atMs: frame.atMs }, RELEASE_ID));
}

// Draw at most once for each picture of the screen, however fast the worker answers.
options.debounceRendering = (draw) => requestAnimationFrame(draw);

const playback = new Playback(() => new Worker(WORKER_PATH, { type: 'module' }));
openLink(location.href);
// `location` may be wrong by now, because `updateAddress` can run between the navigation and its event.
addEventListener('hashchange', ({ newURL }) => {
  openLink(newURL);
  scrollTo(0, 0);
});

let timer = 0;
playback.subscribe('state', () => {
  clearTimeout(timer);
  if (!playback.playing) timer = window.setTimeout(updateAddress, ADDRESS_DELAY_MS);
});

document.body.replaceChildren();
render(<App playback={playback} updateAddress={updateAddress} />, document.body);
