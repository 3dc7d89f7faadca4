// Compresses a stream that is given in pieces into one frame of its codec, at Kafka's default
// level. Memory follows the output, not the input.
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/error.h"
#include "record/internal/codec_state.h"

namespace moldau::record::internal {

class Packer {
 public:
  // Nobody else compresses with these contexts meanwhile. A zstd frame names `total_bytes`, the
  // size of all pieces: without that, librdkafka gives up on a large one.
  [[nodiscard]] static Result<Packer> open(Codec codec, std::size_t total_bytes,
                                           CodecContexts& contexts);

  [[nodiscard]] Result<void> add(base::Bytes piece) { return feed(piece, false); }
  [[nodiscard]] Result<base::SharedBytes> finish();

 private:
  Packer(Codec codec, CodecState& state) : codec_(codec), state_(&state) {}
  Result<void> feed(base::Bytes piece, bool last);

  Codec codec_;
  CodecState* state_;
  base::ByteBuffer out_;
};

[[nodiscard]] std::unexpected<Fault> no_memory(Codec codec);

// Appends the input as blocks of Java's framing, without its header.
void append_snappy_blocks(base::Bytes input, base::ByteBuffer& out);

// 64 KiB blocks that do not refer to each other, without checksums: what Java clients read.
[[nodiscard]] LZ4F_preferences_t lz4_preferences(int level);

}  // namespace moldau::record::internal
