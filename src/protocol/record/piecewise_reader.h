// Iterates the whole records of a batch, as RecordReader does, for readers inside a node: a
// compressed batch is unpacked a few records at a time, so memory follows its largest record and
// not its size. Only one of format 0 or 1 is unpacked whole. Compressed batches belong on rt::Work.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/error.h"
#include "record/reader.h"

namespace moldau::record {

class PiecewiseReader {
 public:
  // The contexts outlive the reader, and nobody else unpacks with these meanwhile.
  [[nodiscard]] static Result<PiecewiseReader> open(
      const BatchView& batch, CodecContexts& contexts,
      std::size_t decompressed_bytes_max = kDecompressedBytesMax);
  PiecewiseReader(PiecewiseReader&&) noexcept;
  PiecewiseReader& operator=(PiecewiseReader&&) noexcept;
  ~PiecewiseReader();

  // The next record; false at the end. Its views live until the next call.
  [[nodiscard]] Result<bool> next(RecordView& record);
  // An owning slice of a key, value or header value of the record that next() gave last.
  [[nodiscard]] base::SharedBytes share(base::Bytes part) const;

 private:
  class Pieces;
  PiecewiseReader();

  std::optional<RecordReader> piece_;
  std::unique_ptr<Pieces> pieces_;  // null when piece_ is all
};

}  // namespace moldau::record
