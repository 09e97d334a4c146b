/**
 * Node.js flags for every service. Doubling the young generation to 32 MiB halves the number of garbage collections under load. It costs up
 * to 64 MiB per process.
 */
export const NODE_FLAGS = ['--enable-source-maps', '--max-semi-space-size=32', '--min-semi-space-size=32'] as const;
