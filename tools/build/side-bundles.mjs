// @ts-check
// Modules that few processes need. Each is a bundle of its own, so that the others neither read nor compile it.

/** Source of each side bundle, by the path with which a program requires it. */
export const SIDE_BUNDLES = {
  './aws-providers': 'libs/files/src/s3/aws-providers.ts',
  './opentelemetry': 'libs/service/tracing/src/opentelemetry.ts',
};
