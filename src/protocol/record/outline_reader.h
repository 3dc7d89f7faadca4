// Iterates the records of a batch without their values and headers, for whoever needs offsets,
// timestamps or keys only. A compressed batch is unpacked piece by piece, so memory does not grow
// with what it unpacks to; only one of format 0 or 1 is unpacked whole. Any loop; compressed
// batches belong on rt::Work.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "record/batch.h"
#include "record/compression.h"
#include "record/error.h"
#include "record/reader.h"

namespace moldau::record {

class OutlineReader {
 public:
  enum class Keys : std::uint8_t { kWanted, kSkipped };

  // The batch and the contexts outlive the reader, and nobody else unpacks with these meanwhile.
  [[nodiscard]] static Result<OutlineReader> open(const BatchView& batch, CodecContexts& contexts,
                                                  Keys keys);
  OutlineReader(OutlineReader&&) noexcept;
  OutlineReader& operator=(OutlineReader&&) noexcept;
  ~OutlineReader();

  // The next record; false at the end. Its key lives until the next call. Of its value only
  // whether it is null counts, and `size` is that of all from the key's length on.
  [[nodiscard]] Result<bool> next(RecordView& record);

 private:
  struct Stream;
  OutlineReader();

  std::optional<RecordReader> whole_;
  std::unique_ptr<Stream> stream_;
};

}  // namespace moldau::record
