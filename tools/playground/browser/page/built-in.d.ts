// Constants that the build puts into the page.

/** Version of Synod, and a hash of the simulated code. */
declare const RELEASE_ID: string;
/** Path of the worker's script, relative to the page. */
declare const WORKER_PATH: string;
/** Source code of each topic. */
declare const EXCERPTS: Partial<Record<string, { file: string; line: number; code: string }>>;
/** Source patch of each bug. */
declare const PATCHES: Record<string, { file: string; line: number; find: string; replace: string }>;
