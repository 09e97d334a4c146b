import { version } from '../../../package.json';

/** Version of Synod. All services and the command-line tool have the same version. */
export const RELEASE = version;

/** Variable that tools/package adds to each program. The build does not, so that Nx can reuse a build after a commit. */
declare const PACKAGED_COMMIT: string | undefined;

/** Commit from which the package was made, with `-dirty` if files had changed. Empty outside a package. */
export const COMMIT = typeof PACKAGED_COMMIT === 'string' ? PACKAGED_COMMIT : '';
