import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-reference-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function pagesIn(cwd: string): Map<string, string> {
  return new Map(globSync('**/*.md', { cwd }).map((page) => [page, readFileSync(path.join(cwd, page), 'utf8')]));
}

it('the API reference has the present doc comments (npm run reference writes it)', async () => {
  const generator = path.join(WORKSPACE, 'tools/package/reference/generate.mjs');
  expect(await finished(process.execPath, [generator, folder])).toMatchObject({ code: 0, output: '' });
  const [wanted, kept] = [pagesIn(folder), pagesIn(path.join(WORKSPACE, 'docs/reference/api'))];
  expect(wanted.get('synod/Collection.md')).toContain('### get()');
  const pages = new Set([...wanted.keys(), ...kept.keys()]);
  expect([...pages].filter((page) => wanted.get(page) !== kept.get(page))).toEqual([]);
});
