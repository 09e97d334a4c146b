// Better Auth takes these modules from its core. The workspace installs only the core, because the optional peers of the whole library
// conflict with those of Jest.

declare module 'better-auth/adapters' {
  export * from '@better-auth/core/db/adapter';
}

declare module 'better-auth/api' {
  export { APIError } from '@better-auth/core/error';
}
