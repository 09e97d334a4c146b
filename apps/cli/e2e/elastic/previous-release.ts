import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { WORKSPACE } from '@synod/harness';
import { type Service, SERVICES } from '@synod/metadata';
import type { connect } from '@synod/sdk';

/** Version of the one kept build. */
export const PREVIOUS_RELEASE = '0.5.0';

/** Programs that a worker starts, and finds beside its own. */
const WORKER_PROGRAMS = ['executor-main.js', 'watchdog-main.js'];

/** Kept build of the previous release, unpacked for a test. */
export class PreviousRelease {
  /** @param folder must lie inside the workspace, where the programs find their packages */
  constructor(private readonly folder: string) {
    for (const service of SERVICES) this.write(`${service}/main.js`, kept(`${service}.js`));
    for (const name of WORKER_PROGRAMS) this.write(`mapreduce-worker/${name}`, kept(name));
    this.write('sdk.cjs', kept('sdk.js'));
    const protos = JSON.parse(kept('protos.json').toString()) as Record<string, string>;
    for (const [file, text] of Object.entries(protos)) this.write(`protos/${file}`, text);
  }

  programOf(service: Service): string {
    return path.join(this.folder, service, 'main.js');
  }

  /** Loads the SDK. It has the types of the present one, so a test must keep to the calls that both have. */
  sdk(): { readonly connect: typeof connect } {
    const file = path.join(this.folder, 'sdk.cjs');
    return createRequire(file)(file) as { connect: typeof connect };
  }

  private write(name: string, contents: Buffer | string): void {
    const file = path.join(this.folder, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, contents);
  }
}

function kept(name: string): Buffer {
  return gunzipSync(readFileSync(path.join(WORKSPACE, 'apps/cli/testdata', PREVIOUS_RELEASE, `${name}.gz`)));
}
