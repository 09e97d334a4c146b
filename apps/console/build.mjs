// Builds the page of the console as three files in dist/apps/console. The server is part of the `synod` command.
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';

const BROWSER = path.join(import.meta.dirname, 'browser');
const WORKSPACE = path.resolve(import.meta.dirname, '../..');
const TARGET = path.join(WORKSPACE, 'dist/apps/console');

export default async function buildConsole() {
  const { metafile } = await build({
    absWorkingDir: WORKSPACE,
    metafile: true,
    entryPoints: { page: path.join(BROWSER, 'main.tsx'), style: path.join(BROWSER, 'style/style.css') },
    outdir: TARGET,
    bundle: true,
    minify: true,
    charset: 'utf8',
    target: 'es2022',
    logLevel: 'warning',
  });
  copyFileSync(path.join(BROWSER, 'index.html'), path.join(TARGET, 'index.html'));
  // The npm package needs the licences of these files.
  writeFileSync(path.join(TARGET, 'bundled-files.json'), JSON.stringify(Object.keys(metafile.inputs)));
}
