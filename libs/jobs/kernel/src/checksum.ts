import { scratchInstance } from './instance';

const STRIPE_BYTES = 32;
const PRIME_1 = 0x9e3779b185ebca87n;
const PRIME_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME_3 = 0x165667b19e3779f9n;
const PRIME_4 = 0x85ebca77c2b2ae63n;
const PRIME_5 = 0x27d4eb2f165667c5n;

/** XXH64 of a stream with the seed 0, which is the checksum of zstd. Source: Collet, "xxHash fast digest algorithm". */
export class Xxh64 {
  /** Four accumulators, followed by the bytes that do not fill a stripe yet. */
  private state = Buffer.from(BigUint64Array.of(PRIME_1 + PRIME_2, PRIME_2, 0n, -PRIME_1).buffer);
  private size = 0;

  update(bytes: Uint8Array): void {
    const all = Buffer.concat([this.state, bytes]);
    const end = all.length - (all.length % STRIPE_BYTES);
    const kernel = scratchInstance();
    kernel.write(all.subarray(0, end));
    kernel.call.hashStripes();
    this.state = Buffer.concat([kernel.read(), all.subarray(end)]);
    this.size += bytes.length;
  }

  digest(): bigint {
    const { state, size } = this;
    let hash = PRIME_5;
    if (size >= STRIPE_BYTES) {
      const lanes = [0, 8, 16, 24].map((at) => state.readBigUInt64LE(at));
      hash = [1n, 7n, 12n, 18n].reduce((sum, bits, at) => sum + rotated(lanes[at]!, bits), 0n);
      for (const lane of lanes) hash = (hash ^ round(lane)) * PRIME_1 + PRIME_4;
    }
    hash += BigInt(size);
    let at = STRIPE_BYTES;
    for (; at + 8 <= state.length; at += 8)
      hash = rotated(hash ^ round(state.readBigUInt64LE(at)), 27n) * PRIME_1 + PRIME_4;
    for (; at + 4 <= state.length; at += 4)
      hash = rotated(hash ^ (BigInt(state.readUInt32LE(at)) * PRIME_1), 23n) * PRIME_2 + PRIME_3;
    for (; at < state.length; at++) hash = rotated(hash ^ (BigInt(state[at]!) * PRIME_5), 11n) * PRIME_1;
    return folded(folded(folded(hash, 33n) * PRIME_2, 29n) * PRIME_3, 32n);
  }
}

function round(lane: bigint): bigint {
  return rotated(lane * PRIME_2, 31n) * PRIME_1;
}

function rotated(value: bigint, bits: bigint): bigint {
  const low = BigInt.asUintN(64, value);
  return BigInt.asUintN(64, (low << bits) | (low >> (64n - bits)));
}

function folded(value: bigint, bits: bigint): bigint {
  const low = BigInt.asUintN(64, value);
  return low ^ (low >> bits);
}
