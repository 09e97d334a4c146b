#!/usr/bin/env node
// @ts-check
// The `synod` command of a clone. Commands that start servers build first. The others use the last build, because Nx needs a second to start.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { APPS, build, WORKSPACE } from '../../../tools/build/workspace.mjs';

const PROGRAM = path.join(WORKSPACE, 'dist/apps/cli/main.js');
const command = process.argv[2];

process.setSourceMapsEnabled(true);
if (command === 'play') build([APPS, 'playground']);
else if (command === 'up' || !existsSync(PROGRAM)) build([APPS]);
createRequire(import.meta.url)(PROGRAM);
