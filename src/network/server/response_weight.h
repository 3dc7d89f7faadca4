// ResponseWeight computes how many bytes a response counts in the AnswerBudget, which limits the
// memory of unsent responses. Records that go from the page cache to a socket take none of the
// node's memory, so most of them count an eighth. A consumer thus gets the large responses that it
// asks for, and one that does not read still meets a limit.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/bytes.h"
#include "server/answer_budget.h"

namespace moldau::broker {

class ResponseWeight {
 public:
  // `sends_files` says that the connection sends straight from the page cache. Without it, every
  // byte counts in full.
  explicit ResponseWeight(bool sends_files) : sends_files_(sends_files) {}

  void add(const base::ByteChain& bytes) {
    for (const base::SharedBytes& part : bytes.parts()) {
      const bool is_mapped = sends_files_ && part.mapping() != nullptr;
      (is_mapped ? mapped_ : copied_) += part.size();
      if (is_mapped) of_mappings_ += std::min(part.size(), kMappingBytes);
    }
  }
  [[nodiscard]] std::size_t bytes() const {
    // The first mapped bytes count in full, so that a large response never counts as a small one
    // and takes the memory that the AnswerBudget reserves for those.
    const std::size_t in_full = std::min(mapped_, AnswerBudget::kFetchBytesMin);
    return copied_ + std::max(of_mappings_, in_full + (mapped_ - in_full) / kMappedPart);
  }

 private:
  static constexpr std::size_t kMappedPart = 8;
  // The least number of bytes that one file mapping counts as, because a mapping keeps a file open,
  // and Linux gives a process only 65,530 mappings.
  static constexpr std::size_t kMappingBytes = std::size_t{64} << 10;
  static_assert(AnswerBudget::kFetchBytesMin > AnswerBudget::kSmallBytes);

  bool sends_files_;
  std::size_t copied_ = 0;
  std::size_t mapped_ = 0;
  std::size_t of_mappings_ = 0;
};

}  // namespace moldau::broker
