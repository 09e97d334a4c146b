#!/usr/bin/env node
// @ts-check
// `npx synod` in a clone. npm takes the commands of a package from git out of the root package.json, so this path must exist here too.
void import('../apps/cli/bin/synod.mjs');
