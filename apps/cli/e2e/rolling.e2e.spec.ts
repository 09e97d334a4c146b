import { rollingUpgrade } from './elastic/rolling-upgrade';

it('a rolling upgrade from the previous release fails no request of either SDK, and can step back until it is finalized', () =>
  rollingUpgrade('plain', 0));
