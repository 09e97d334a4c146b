import { render } from 'preact';
import { App } from './app';
import { ignoreRepeatedPresses } from './parts/actions';

ignoreRepeatedPresses();
document.body.replaceChildren();
render(<App />, document.body);
