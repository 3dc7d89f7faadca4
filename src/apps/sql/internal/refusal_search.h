// A broker refuses a whole batch, which fails its transaction. RefusalSearch finds the record of
// the stream that is at fault: it halves the next transactions until one record fails alone, and
// then lets them grow again. Each commit is progress and each refusal halves, so it ends even if
// the records come in another order each time. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace moldau::sql::internal {

class RefusalSearch {
 public:
  // How many records of the stream the open transaction may cover.
  [[nodiscard]] std::uint64_t records_max() const { return records_max_; }

  void refused(std::uint64_t records) {
    suspects_ = records;
    records_max_ = std::max<std::uint64_t>(1, records / 2);
  }

  void committed(std::uint64_t records) {
    suspects_ -= std::min(suspects_, records);
    if (suspects_ > 0) {
      refused(suspects_);
    } else if (records >= records_max_) {
      records_max_ *= 2;
    }
  }

 private:
  std::uint64_t suspects_ = 0;  // one of the next so many was refused
  std::uint64_t records_max_ = UINT64_MAX;
};

}  // namespace moldau::sql::internal
