// Characters of `FORMATS.wordRule` 1. Stored indexes depend on these tables, so they never change; a better rule gets a new number.
// Source: the categories, the compatibility decompositions and the case folding of Unicode 14. Differs in folding ø ł đ ı æ œ ħ ð þ ŧ and
// some digits to ASCII, and in leaving mathematical letters, Arabic presentation forms and compatibility ideographs as they are.

/** Code points that are dropped: accents, Hebrew and Arabic vowel signs, and invisible hints. Indic marks count as letters. */
export const IGNORED = `
  ad 300-36f 483-489 591-5bd 5bf 5c1-5c2 5c4-5c5 5c7 610-61a 61c 640 64b-65f 670 6d6-6dc 6df-6e4 1ab0-1aff 1dc0-1dff
  200c-200f 202a-202e 2060-206f 20d0-20ff fe00-fe0f fe20-fe2f feff e0000-e01ef`;

/** Code points of the scripts that are searched by pairs: Thai, Lao, Burmese, Khmer, Hangul, kana and Chinese characters. */
export const PAIRED = `
  e01-e3a e40-e4e e81-edf 1000-1049 1050-109d 1100-11ff 1780-17d3 3005-3007 3041-3096 309d-309f 30a1-30fa 30fc-318e
  31f0-31ff 3400-4dbf 4e00-9fff ac00-d7ff f900-faff 20000-3ffff`;

/** Code points between words: spaces, punctuation, symbols and controls. */
export const SEPARATORS = `
  0-2f 3a-40 5b-60 7b-a9 ab-b1 b4 b6-b8 bb bf d7 f7 2b9-2ff 374-375 37e 384-385 387 3f6 482 55a-55f 589-5c6 5f3-61f
  66a-66d 6d4 6dd-6de 6e9 6fd-6fe 700-70f 7f6-7f9 7fe-7ff 830-83e 85e 888 890-891 8e2 964-965 970 9f2-9f3 9fa-9fb 9fd
  a76 af0-af1 b70 bf3-bfa c77 c7f c84 d4f d79 df4 e3f e4f e5a-e5b f01-f17 f1a-f1f f34 f36 f38 f3a-f3d f85 fbe-fc5
  fc7-fda 104a-104f 109e-109f 10fb 1360-1368 1390-1399 1400 166d-166e 1680 169b-169c 16eb-16ed 1735-1736 17d4-17d6
  17d8-17db 1800-180a 180e 1940-1945 19de-19ff 1a1e-1a1f 1aa0-1aa6 1aa8-1aad 1b5a-1b6a 1b74-1b7e 1bfc-1bff 1c3b-1c3f
  1c7e-1c7f 1cc0-1cc7 1cd3 1fbd 1fbf-1fc1 1fcd-1fcf 1fdd-1fdf 1fed-1fef 1ffd-205f 207a-207e 208a-208e 20a0-2101
  2103-2106 2108-2109 2114 2116-2118 211e-2123 2125 2127 2129 212e 2139-213b 2140-2144 214a-214d 214f 218a-2bff
  2ce5-2cea 2cf9-2cfc 2cfe-2cff 2d70 2e00-2e2e 2e30-3004 3008-3020 3030 3036-3037 303d-303f 3099-309c 30a0 30fb
  3190-3191 3196-319f 31c0-31e3 3200-33ff 4dc0-4dff a490-a4c6 a4fe-a4ff a60d-a60f a673 a67e a6f2-a716 a720-a721
  a789-a78a a828-a82b a836-a839 a874-a877 a8ce-a8cf a8f8-a8fa a8fc a92e-a92f a95f a9c1-a9cd a9de-a9df aa5c-aa5f
  aa77-aa79 aade-aadf aaf0-aaf1 ab5b ab6a-ab6b abeb d800-f8ff fb29 fbb2-fbc2 fd3e-fd4f fdcf fdfc-fe6b ff01-ff0f
  ff1a-ff20 ff3b-ff40 ff5b-ff65 ffe0-fffd 1d000-1d3ff 1f000-1ffff 40000-10ffff`;

/** Runs of characters with consecutive replacements. If `target` follows `first`, upper and lower case alternate in the run. */
export const SHIFTS: readonly (readonly [first: number, last: number, target: number])[] = [
  [0x41, 0x5a, 0x61],
  [0x391, 0x3a1, 0x3b1],
  [0x3a3, 0x3a9, 0x3c3],
  [0x3d8, 0x3ee, 0x3d9],
  [0x410, 0x418, 0x430],
  [0x41a, 0x42f, 0x43a],
  [0x460, 0x474, 0x461],
  [0x48a, 0x4be, 0x48b],
  [0x4c3, 0x4cd, 0x4c4],
  [0x4fa, 0x52e, 0x4fb],
  [0x531, 0x556, 0x561],
  [0x660, 0x669, 0x30],
  [0x6f0, 0x6f9, 0x30],
  [0x7c0, 0x7c9, 0x30],
  [0x966, 0x96f, 0x30],
  [0x9e6, 0x9ef, 0x30],
  [0xa66, 0xa6f, 0x30],
  [0xae6, 0xaef, 0x30],
  [0xb66, 0xb6f, 0x30],
  [0xbe6, 0xbef, 0x30],
  [0xc66, 0xc6f, 0x30],
  [0xce6, 0xcef, 0x30],
  [0xd66, 0xd6f, 0x30],
  [0xde6, 0xdef, 0x30],
  [0xe50, 0xe59, 0x30],
  [0xed0, 0xed9, 0x30],
  [0x10a0, 0x10c5, 0x2d00],
  [0x13f8, 0x13fd, 0x13f0],
  [0x1c90, 0x1cba, 0x10d0],
  [0x2074, 0x2079, 0x34],
  [0x2080, 0x2089, 0x30],
  [0x2c00, 0x2c2f, 0x2c30],
  [0x2c80, 0x2ce2, 0x2c81],
  [0xa640, 0xa66c, 0xa641],
  [0xa680, 0xa69a, 0xa681],
  [0xa722, 0xa72e, 0xa723],
  [0xa732, 0xa76e, 0xa733],
  [0xa796, 0xa7a8, 0xa797],
  [0xa7b4, 0xa7c2, 0xa7b5],
  [0xab70, 0xabbf, 0x13a0],
  [0xfb30, 0xfb36, 0x5d0],
  [0xff10, 0xff19, 0x30],
  [0xff21, 0xff3a, 0x61],
  [0xff41, 0xff5a, 0x61],
  [0xff85, 0xff8a, 0x30ca],
  [0xff96, 0xff9b, 0x30e8],
  [0x10400, 0x10427, 0x10428],
  [0x1e900, 0x1e921, 0x1e922],
];

/** Replacements of consecutive characters. An empty one leaves its character to `SHIFTS`, or as it is. */
export const REPLACEMENTS: readonly (readonly [first: number, texts: string])[] = [
  [0xaa, 'a,,,,,,,,2,3,,μ,,,,1,o,,,,,,a,a,a,a,a,a,ae,c,e,e,e,e,i,i,i,i,d,n,o,o,o,o,o,,o,u'],
  [0xda, 'u,u,u,y,th,ss,a,a,a,a,a,a,ae,c,e,e,e,e,i,i,i,i,d,n,o,o,o,o,o,,o,u,u,u,u,y,th,y,a,a,a,a,a,a,c,c,c,c'],
  [0x10a, 'c,c,c,c,d,d,d,d,e,e,e,e,e,e,e,e,e,e,g,g,g,g,g,g,g,g,h,h,h,h,i,i,i,i,i,i,i,i,i,i,ij,ij,j,j,k,k,,l'],
  [0x13a, 'l,l,l,l,l,l,l,l,l,n,n,n,n,n,n,n,ŋ,,o,o,o,o,o,o,oe,oe,r,r,r,r,r,r,s,s,s,s,s,s,s,s,t,t,t,t,t,t,u,u'],
  [0x16a, 'u,u,u,u,u,u,u,u,u,u,w,w,y,y,y,z,z,z,z,z,z,s,,ɓ,ƃ,,ƅ,,ɔ,ƈ,,ɖ,ɗ,ƌ,,,ǝ,ə,ɛ,ƒ,,ɠ,ɣ,,ɩ,ɨ,ƙ,,,,ɯ'],
  [0x19d, 'ɲ,,ɵ,o,o,ƣ,,ƥ,,ʀ,ƨ,,ʃ,,,ƭ,,ʈ,u,u,ʊ,ʋ,ƴ,,ƶ,,ʒ,ƹ,,,,ƽ,,,,,,,,dz,dz,dz,lj,lj,lj,nj,nj,nj'],
  [0x1cd, 'a,a,i,i,o,o,u,u,u,u,u,u,u,u,u,u,,a,a,a,a,ae,ae,ǥ,,g,g,k,k,o,o,o,o,ʒ,ʒ,j,dz,dz,dz,g,g,ƕ,ƿ,n,n,a,a,ae'],
  [0x1fd, 'ae,o,o,a,a,a,a,e,e,e,e,i,i,i,i,o,o,o,o,r,r,r,r,u,u,u,u,s,s,t,t,ȝ,,h,h,ƞ,,ȣ,,ȥ,,a,a,e,e,o,o,o'],
  [0x22d, 'o,o,o,o,o,y,y,,,,,,,ⱥ,ȼ,,ƚ,ⱦ,,,ɂ,,ƀ,ʉ,ʌ,ɇ,,ɉ,,ɋ,,ɍ,,ɏ'],
  [0x370, 'ͱ,,ͳ,,,,ͷ,,,,,,,,,ϳ,,,,,,,α,,ε,η,ι,,ο,,υ,ω,ι'],
  [0x3aa, 'ι,υ,α,ε,η,ι,υ'],
  [0x3c2, 'σ,,,,,,,,ι,υ,ο,υ,ω,ϗ,β,θ,υ,υ,υ,φ,π'],
  [0x3f0, 'κ,ρ,σ,,θ,ε,,ϸ,,σ,ϻ,,,ͻ,ͼ,ͽ,е,е,ђ,г,є,ѕ,і,і,ј,љ,њ,ћ,к,и,у,џ,,,,,,,,,,и'],
  [0x439, 'и'],
  [0x450, 'е,е,,г,,,,і,,,,,к,и,у'],
  [0x476, 'ѵ,ѵ,ѹ,,ѻ,,ѽ,,ѿ,,ҁ'],
  [0x4c0, 'ӏ,ж,ж'],
  [0x4d0, 'а,а,а,а,ӕ,,е,е,ә,,ә,ә,ж,ж,з,з,ӡ,,и,и,и,и,о,о,ө,,ө,ө,э,э,у,у,у,у,у,у,ч,ч,ӷ,,ы,ы'],
  [0x587, 'եւ'],
  [0x622, '\u0627,\u0627,\u0648,\u0627,\u064a'],
  [0x675, '\u0627\u0674,\u0648\u0674,\u06c7\u0674,\u064a\u0674'],
  [0x6c0, '\u06d5,,\u06c1'],
  [0x6d3, '\u06d2'],
  [0x929, 'न\u093c,,,,,,,,र\u093c,,,ळ\u093c'],
  [0x958, 'क\u093c,ख\u093c,ग\u093c,ज\u093c,ड\u093c,ढ\u093c,फ\u093c,य\u093c'],
  [0x9cb, '\u09c7\u09be,\u09c7\u09d7'],
  [0x9dc, 'ড\u09bc,ঢ\u09bc,,য\u09bc'],
  [0xa33, 'ਲ\u0a3c,,,ਸ\u0a3c'],
  [0xa59, 'ਖ\u0a3c,ਗ\u0a3c,ਜ\u0a3c,,,ਫ\u0a3c'],
  [0xb48, '\u0b47\u0b56,,,\u0b47\u0b3e,\u0b47\u0b57'],
  [0xb5c, 'ଡ\u0b3c,ଢ\u0b3c'],
  [0xb94, 'ஒ\u0bd7'],
  [0xbca, '\u0bc6\u0bbe,\u0bc7\u0bbe,\u0bc6\u0bd7'],
  [0xc48, '\u0c46\u0c56'],
  [0xcc0, '\u0cbf\u0cd5,,,,,,,\u0cc6\u0cd5,\u0cc6\u0cd6,,\u0cc6\u0cc2,\u0cc6\u0cc2\u0cd5'],
  [0xd4a, '\u0d46\u0d3e,\u0d47\u0d3e,\u0d46\u0d57'],
  [0xdda, '\u0dd9\u0dca,,\u0dd9\u0dcf,\u0dd9\u0dcf\u0dca,\u0dd9\u0ddf'],
  [0xe33, '\u0e4dา'],
  [0xeb3, '\u0ecdາ'],
  [0xedc, 'ຫນ,ຫມ'],
  [0xf43, 'ག\u0fb7,,,,,,,,,,ཌ\u0fb7,,,,,ད\u0fb7,,,,,བ\u0fb7,,,,,ཛ\u0fb7'],
  [
    0xf69,
    'ཀ\u0fb5,,,,,,,,,,\u0f71\u0f72,,\u0f71\u0f74,\u0fb2\u0f80,\u0fb2\u0f71\u0f80,\u0fb3\u0f80,\u0fb3\u0f71\u0f80,,,,,,,,\u0f71\u0f80',
  ],
  [0xf93, '\u0f92\u0fb7,,,,,,,,,,\u0f9c\u0fb7,,,,,\u0fa1\u0fb7,,,,,\u0fa6\u0fb7,,,,,\u0fab\u0fb7'],
  [0xfb9, '\u0f90\u0fb5'],
  [0x1026, 'ဥ\u102e'],
  [0x10c7, 'ⴧ,,,,,,ⴭ'],
  [0x10fc, 'ნ'],
  [0x1b06, 'ᬅ\u1b35,,ᬇ\u1b35,,ᬉ\u1b35,,ᬋ\u1b35,,ᬍ\u1b35,,,,ᬑ\u1b35'],
  [0x1b3b, '\u1b3a\u1b35,,\u1b3c\u1b35,,,\u1b3e\u1b35,\u1b3f\u1b35,,\u1b42\u1b35'],
  [0x1cbd, 'ჽ,ჾ,ჿ'],
  [0x1e00, 'a,a,b,b,b,b,b,b,c,c,d,d,d,d,d,d,d,d,d,d,e,e,e,e,e,e,e,e,e,e,f,f,g,g,h,h,h,h,h,h,h,h,h,h,i,i,i,i'],
  [0x1e30, 'k,k,k,k,k,k,l,l,l,l,l,l,l,l,m,m,m,m,m,m,n,n,n,n,n,n,n,n,o,o,o,o,o,o,o,o,p,p,p,p,r,r,r,r,r,r,r,r'],
  [0x1e60, 's,s,s,s,s,s,s,s,s,s,t,t,t,t,t,t,t,t,u,u,u,u,u,u,u,u,u,u,v,v,v,v,w,w,w,w,w,w,w,w,w,w,x,x,x,x,y,y'],
  [0x1e90, 'z,z,z,z,z,z,h,t,w,y,a,s,,,ss,,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,e,e,e,e,e,e,e,e'],
  [0x1ec0, 'e,e,e,e,e,e,e,e,i,i,i,i,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,o,u,u,u,u,u,u,u,u,u,u,u,u'],
  [0x1ef0, 'u,u,y,y,y,y,y,y,y,y,ỻ,,ỽ,,ỿ,,α,α,α,α,α,α,α,α,α,α,α,α,α,α,α,α,ε,ε,ε,ε,ε,ε,,,ε,ε,ε,ε,ε,ε,,,η'],
  [0x1f21, 'η,η,η,η,η,η,η,η,η,η,η,η,η,η,η,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ι,ο,ο,ο,ο,ο,ο,,,ο,ο,ο,ο,ο,ο,,,υ'],
  [0x1f51, 'υ,υ,υ,υ,υ,υ,υ,,υ,,υ,,υ,,υ,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,α,α,ε,ε,η,η,ι,ι,ο,ο,υ,υ,ω,ω,,,α'],
  [0x1f81, 'α,α,α,α,α,α,α,α,α,α,α,α,α,α,α,η,η,η,η,η,η,η,η,η,η,η,η,η,η,η,η,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,ω,α'],
  [0x1fb1, 'α,α,α,α,,α,α,α,α,α,α,α,,ι,,,,η,η,η,,η,η,ε,ε,η,η,η,,,,ι,ι,ι,ι,,,ι,ι,ι,ι,ι,ι,,,,,υ'],
  [0x1fe1, 'υ,υ,υ,ρ,ρ,υ,υ,υ,υ,υ,υ,ρ,,,,,,ω,ω,ω,,ω,ω,ο,ο,ω,ω,ω'],
  [0x2070, '0,i'],
  [0x207f, 'n'],
  [0x2126, 'ω,,,,k,a'],
  [0x2160, 'i,ii,iii,iv,v,vi,vii,viii,ix,x,xi,xii,l,c,d,m,i,ii,iii,iv,v,vi,vii,viii,ix,x,xi,xii,l,c,d,m'],
  [0x2c60, 'ⱡ,,ɫ,ᵽ,ɽ,,,ⱨ,,ⱪ,,ⱬ,,ɑ,ɱ,ɐ,ɒ,,ⱳ,,,ⱶ,,,,,,,j,v,ȿ,ɀ'],
  [0x2ceb, 'ⳬ,,ⳮ,,,,,ⳳ'],
  [
    0x304c,
    'か\u3099,,き\u3099,,く\u3099,,け\u3099,,こ\u3099,,さ\u3099,,し\u3099,,す\u3099,,せ\u3099,,そ\u3099,,た\u3099,,ち\u3099,,,つ\u3099,,て\u3099,,と\u3099,,,,,,,は\u3099,は\u309a,,ひ\u3099,ひ\u309a,,ふ\u3099,ふ\u309a,,へ\u3099,へ\u309a,,ほ\u3099',
  ],
  [0x307d, 'ほ\u309a'],
  [0x3094, 'う\u3099,,,,,,,,,,ゝ\u3099,より'],
  [
    0x30ac,
    'カ\u3099,,キ\u3099,,ク\u3099,,ケ\u3099,,コ\u3099,,サ\u3099,,シ\u3099,,ス\u3099,,セ\u3099,,ソ\u3099,,タ\u3099,,チ\u3099,,,ツ\u3099,,テ\u3099,,ト\u3099,,,,,,,ハ\u3099,ハ\u309a,,ヒ\u3099,ヒ\u309a,,フ\u3099,フ\u309a,,ヘ\u3099,ヘ\u309a,,ホ\u3099',
  ],
  [0x30dd, 'ホ\u309a'],
  [0x30f4, 'ウ\u3099,,,ワ\u3099,ヰ\u3099,ヱ\u3099,ヲ\u3099,,,,ヽ\u3099'],
  [0xa770, 'ꝯ,,,,,,,,,ꝺ,,ꝼ,,ᵹ,ꝿ,,ꞁ,,ꞃ,,ꞅ,,ꞇ,,,,,ꞌ,,ɥ,,,ꞑ,,ꞓ'],
  [0xa7aa, 'ɦ,ɜ,ɡ,ɬ,ɪ,,ʞ,ʇ,ʝ,ꭓ'],
  [0xa7c4, 'ꞔ,ʂ,ᶎ,ꟈ,,ꟊ'],
  [0xfb00, 'ff,fi,fl,ffi,ffl,st,st'],
  [
    0xfb1d,
    '\u05d9,,\u05f2,\u05e2,\u05d0,\u05d3,\u05d4,\u05db,\u05dc,\u05dd,\u05e8,\u05ea,,\u05e9,\u05e9,\u05e9,\u05e9,\u05d0,\u05d0,,,,,,,,,\u05d8,\u05d9,\u05da,\u05db,\u05dc,,\u05de,,\u05e0,\u05e1,,\u05e3,\u05e4,,\u05e6,\u05e7,\u05e8,\u05e9,\u05ea,\u05d5,\u05d1',
  ],
  [0xfb4d, '\u05db,\u05e4,\u05d0\u05dc'],
  [
    0xff66,
    'ヲ,ァ,ィ,ゥ,ェ,ォ,ャ,ュ,ョ,ッ,ー,ア,イ,ウ,エ,オ,カ,キ,ク,ケ,コ,サ,シ,ス,セ,ソ,タ,チ,ツ,テ,ト,,,,,,,ヒ,フ,ヘ,ホ,マ,ミ,ム,メ,モ,ヤ,ユ',
  ],
  [0xff9c, 'ワ,ン,\u3099,\u309a'],
];
