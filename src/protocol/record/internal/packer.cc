#include "record/internal/packer.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include <snappy-c.h>

#include "base/assert.h"
#include "base/endian.h"
#include "base/result.h"

namespace moldau::record::internal {
namespace {

constexpr std::size_t kPackedStepBytes = std::size_t{64} << 10;

void feed_gzip(z_stream& stream, base::Bytes piece, bool last, base::ByteBuffer& out) {
  // zlib does not write to its input.
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<std::byte*>(piece.data()));
  stream.avail_in = static_cast<uInt>(piece.size());
  for (bool more = true; more;) {
    stream.next_out = reinterpret_cast<Bytef*>(out.extend(kPackedStepBytes).data());
    stream.avail_out = kPackedStepBytes;
    const int status = ::deflate(&stream, last ? Z_FINISH : Z_NO_FLUSH);
    ASSERT(status != Z_STREAM_ERROR);
    out.shrink(out.size() - stream.avail_out);
    more = last ? status != Z_STREAM_END : stream.avail_out == 0;
  }
}

void feed_lz4(LZ4F_cctx* context, base::Bytes piece, bool last, base::ByteBuffer& out) {
  const LZ4F_preferences_t preferences = lz4_preferences(0);
  const base::MutableBytes room = out.extend(LZ4F_compressBound(piece.size(), &preferences));
  const std::size_t used = last ? LZ4F_compressEnd(context, room.data(), room.size(), nullptr)
                                : LZ4F_compressUpdate(context, room.data(), room.size(),
                                                      piece.data(), piece.size(), nullptr);
  ASSERT(LZ4F_isError(used) == 0);
  out.shrink(out.size() - room.size() + used);
}

Result<void> feed_zstd(ZSTD_CCtx* context, base::Bytes piece, bool last, base::ByteBuffer& out) {
  ZSTD_inBuffer from{.src = piece.data(), .size = piece.size(), .pos = 0};
  for (bool more = true; more;) {
    ZSTD_outBuffer to{
        .dst = out.extend(kPackedStepBytes).data(), .size = kPackedStepBytes, .pos = 0};
    const std::size_t held =
        ZSTD_compressStream2(context, &to, &from, last ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(held) != 0) return no_memory(Codec::kZstd);
    out.shrink(out.size() - to.size + to.pos);
    more = last ? held > 0 : from.pos < from.size;
  }
  return {};
}

}  // namespace

std::unexpected<Fault> no_memory(Codec codec) {
  return fault(Error::kMessageTooLarge,
               std::string(to_string(codec)) + " has no memory to work with");
}

void append_snappy_blocks(base::Bytes input, base::ByteBuffer& out) {
  for (std::size_t from = 0; from < input.size(); from += kXerialBlockBytes) {
    const base::Bytes block = input.subspan(from, std::min(kXerialBlockBytes, input.size() - from));
    const std::size_t before = out.size();
    std::size_t size = snappy_max_compressed_length(block.size());
    const base::MutableBytes room = out.extend(sizeof(std::int32_t) + size);
    const snappy_status status =
        snappy_compress(reinterpret_cast<const char*>(block.data()), block.size(),
                        reinterpret_cast<char*>(room.data() + sizeof(std::int32_t)), &size);
    ASSERT(status == SNAPPY_OK);
    base::store_be(room.data(), static_cast<std::int32_t>(size));
    out.shrink(before + sizeof(std::int32_t) + size);
  }
}

LZ4F_preferences_t lz4_preferences(int level) {
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  preferences.compressionLevel = level;
  preferences.autoFlush = 1;
  return preferences;
}

Result<Packer> Packer::open(Codec codec, std::size_t total_bytes, CodecContexts& contexts) {
  CodecState& state = contexts.state();
  Packer packer(codec, state);
  if (codec == Codec::kGzip) {
    if (state.deflater(kGzipLevelDefault) == nullptr) return no_memory(codec);
  } else if (codec == Codec::kSnappy) {
    packer.out_.append(std::as_bytes(std::span(kXerialHeader)));
  } else if (codec == Codec::kLz4) {
    if (state.lz4_compressor() == nullptr) return no_memory(codec);
    const LZ4F_preferences_t preferences = lz4_preferences(0);
    const base::MutableBytes room = packer.out_.extend(LZ4F_HEADER_SIZE_MAX);
    const std::size_t used =
        LZ4F_compressBegin(state.lz4_compress.get(), room.data(), room.size(), &preferences);
    if (LZ4F_isError(used) != 0) return no_memory(codec);
    packer.out_.shrink(used);
  } else if (codec == Codec::kZstd) {
    if (state.zstd_compressor() == nullptr) return no_memory(codec);
    ZSTD_CCtx_setParameter(state.zstd_compress.get(), ZSTD_c_compressionLevel, kZstdLevelDefault);
    ZSTD_CCtx_setPledgedSrcSize(state.zstd_compress.get(), total_bytes);
  }
  return packer;
}

Result<void> Packer::feed(base::Bytes piece, bool last) {
  switch (codec_) {
    case Codec::kNone:
      out_.append(piece);
      return {};
    case Codec::kGzip:
      feed_gzip(*state_->deflate, piece, last, out_);
      return {};
    case Codec::kSnappy:
      append_snappy_blocks(piece, out_);
      return {};
    case Codec::kLz4:
      feed_lz4(state_->lz4_compress.get(), piece, last, out_);
      return {};
    case Codec::kZstd:
      return feed_zstd(state_->zstd_compress.get(), piece, last, out_);
  }
  UNREACHABLE();
}

Result<base::SharedBytes> Packer::finish() {
  TRY(feed({}, true));
  return out_.freeze();
}

}  // namespace moldau::record::internal
