// A model of one layer with random weights and a vocabulary of bytes, in the format GGUF. llama-server can serve it.

const joined = (...parts: (Buffer | Buffer[])[]): Buffer => Buffer.concat(parts.flat());
const u32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer);
const f32 = (value: number): Buffer => Buffer.from(Float32Array.of(value).buffer);
const u64 = (value: number): Buffer => Buffer.from(BigUint64Array.of(BigInt(value)).buffer);
const text = (value: string): Buffer => joined(u64(Buffer.byteLength(value)), Buffer.from(value));

const types = { u32: u32(4), i32: u32(5), f32: u32(6), text: u32(8), list: u32(9) };
const listOf = (type: Buffer, items: Buffer[]): Buffer[] => [types.list, type, u64(items.length), ...items];

const width = 64;
const byteTokens = Array.from({ length: 256 }, (_, byte) => `<0x${byte.toString(16).toUpperCase().padStart(2, '0')}>`);
const tokens = ['<unk>', '<s>', '</s>', ...byteTokens, '▁'];
/** Unknown, control, byte and normal. */
const tokenTypes = [2, 3, 3, ...byteTokens.map(() => 6), 1];

const metadata = Object.entries({
  'general.architecture': [types.text, text('llama')],
  'llama.context_length': [types.u32, u32(2048)],
  'llama.embedding_length': [types.u32, u32(width)],
  'llama.block_count': [types.u32, u32(1)],
  'llama.feed_forward_length': [types.u32, u32(width)],
  'llama.attention.head_count': [types.u32, u32(2)],
  'llama.attention.layer_norm_rms_epsilon': [types.f32, f32(1e-5)],
  'tokenizer.ggml.model': [types.text, text('llama')],
  'tokenizer.ggml.tokens': listOf(types.text, tokens.map(text)),
  'tokenizer.ggml.scores': listOf(
    types.f32,
    tokens.map(() => f32(0)),
  ),
  'tokenizer.ggml.token_type': listOf(types.i32, tokenTypes.map(u32)),
}).map(([name, value]) => joined(text(name), value));

const tensors = [
  ...['token_embd', 'output'].map((name) => ({ name, sizes: [width, tokens.length] })),
  ...['output_norm', 'blk.0.attn_norm', 'blk.0.ffn_norm'].map((name) => ({ name, sizes: [width] })),
  ...['attn_q', 'attn_k', 'attn_v', 'attn_output', 'ffn_gate', 'ffn_up', 'ffn_down'].map((name) => ({
    name: `blk.0.${name}`,
    sizes: [width, width],
  })),
];

/** The first dimension makes only printable ASCII likely, so that answers are valid UTF-8. */
function weightOf(name: string, at: number, random: () => number): number {
  if (name.endsWith('norm')) return 1;
  if (at % width !== 0) return random() / 10;
  if (name === 'token_embd') return 1;
  return name === 'output' && (at / width < 35 || at / width > 129) ? -3 : 0;
}

export function tinyModel(): Buffer {
  let seed = 1;
  const random = (): number => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647 - 0.5;
  let header = joined(Buffer.from('GGUF'), u32(3), u64(tensors.length), u64(metadata.length), metadata);
  let data = joined();
  for (const { name, sizes } of tensors) {
    header = joined(header, text(`${name}.weight`), u32(sizes.length), sizes.map(u64), u32(0), u64(data.length));
    const weights = Float32Array.from({ length: sizes.reduce((a, b) => a * b) }, (_, at) => weightOf(name, at, random));
    data = joined(data, Buffer.from(weights.buffer));
  }
  return joined(header, Buffer.alloc(-header.length & 31), data);
}
