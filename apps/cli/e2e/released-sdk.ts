import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { WORKSPACE } from '@synod/harness';
import type { connect } from '@synod/sdk';

/** Unpacks the SDK of a store version into a folder, and loads it. */
export function releasedSdk(folder: string, storeVersion: 4 | 5 | 6 = 4): { connect: typeof connect } {
  const file = path.join(folder, 'sdk.cjs');
  writeFileSync(
    file,
    gunzipSync(readFileSync(path.join(WORKSPACE, `apps/cli/testdata/sdk-store-version-${storeVersion}.js.gz`))),
  );
  symlinkSync(path.join(WORKSPACE, 'node_modules'), path.join(folder, 'node_modules'));
  return createRequire(file)(file) as { connect: typeof connect };
}
