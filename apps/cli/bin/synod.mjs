#!/usr/bin/env node
// The `synod` command. If a source file has changed, rebuilds the program. Then runs the program in this process.
import path from 'node:path';
import { createRequire } from 'node:module';
import { ensureBuilt, WORKSPACE } from '../../../tools/build/ensure.mjs';

process.setSourceMapsEnabled(true);
ensureBuilt(process.argv[2] === 'play' ? ['apps', 'tools/playground'] : ['apps']);
createRequire(import.meta.url)(path.join(WORKSPACE, 'dist/apps/cli/main.js'));
