// oxlint has no rule for this. A plugin would need 4 GiB of address space, which Linux refuses on small machines (oxc issue 20331).
import path from 'node:path';
import { readSources } from './import-circles';

const HIDDEN_EFFECT = /\breturn\s+void\b/;

it('no return statement hides an effect behind void', () => {
  const sources = [...readSources(path.resolve(__dirname, '../..'), ['apps', 'libs', 'tools'])];
  sources.push(['planted.ts', ['return', 'void', 'close();'].join(' ')]);
  expect(sources.filter(([, text]) => HIDDEN_EFFECT.test(text)).map(([file]) => file)).toEqual(['planted.ts']);
});
