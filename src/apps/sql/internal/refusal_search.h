// A broker rejects a whole batch for one bad record, which fails the transaction. RefusalSearch
// finds the input record that is at fault: it halves the next transactions until one record fails
// alone, and then lets them grow again. Each commit is progress and each rejection halves the size,
// so the search ends even if the records come in another order each time. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace moldau::sql::internal {

class RefusalSearch {
 public:
  // How many input records the open transaction may cover.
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
  std::uint64_t suspects_ = 0;  // the rejected record is among this many next input records
  std::uint64_t records_max_ = UINT64_MAX;
};

}  // namespace moldau::sql::internal
