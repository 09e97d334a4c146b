import { DEFAULT_SIZES, type TableSizes } from './tables/sizes';

/** Returns the default sizes, with the caches multiplied by `scale`. The sizes that shape the files stay the same on every machine. */
export function withScaledCaches(scale = 1): TableSizes {
  const { residentBytes, cacheBytes } = DEFAULT_SIZES;
  return {
    ...DEFAULT_SIZES,
    residentBytes: Math.floor(scale * residentBytes),
    cacheBytes: Math.floor(scale * cacheBytes),
  };
}
