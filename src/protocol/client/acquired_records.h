// AcquiredRecords reads what a ShareFetch has brought for one partition. A leader sends whole
// batches, and names the offsets in them that it has locked for the member: only those records are
// given. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "record/reader.h"

namespace moldau::client {

// Far above the window of any broker. It bounds the gaps that a response can make us list.
inline constexpr std::int64_t kAcquiredOffsetsMax = 10'000'000;

// Where and when records were acquired.
struct Acquisition {
  base::TopicPartition partition;
  base::TopicId topic_id;
  base::BrokerId leader;
  std::uint64_t session = 0;
  base::Instant asked;
  base::Instant received;
  base::Duration lock_time{0};
};

struct RecordLock {
  std::shared_ptr<const Acquisition> acquisition;
  base::Offset offset;
};

struct AcquiredRecord {
  RecordLock lock;
  record::RecordView record;
  std::int16_t delivery_count = 0;  // 1 at the first time
};

class AcquiredRecords {
 public:
  struct Range {
    base::Offset first;
    base::Offset last;
    std::int16_t delivery_count = 0;
  };
  // Fails when ranges overlap, or have too many offsets.
  [[nodiscard]] static ClientResult<AcquiredRecords> of(Acquisition acquisition,
                                                        base::SharedBytes batches,
                                                        std::vector<Range> ranges);

  // False at the end. The record's views are valid until the next call.
  [[nodiscard]] ClientResult<bool> next(record::CodecContexts& contexts, AcquiredRecord& record);
  // The acquired offsets that next() has passed without a record: markers, and what compaction
  // took.
  [[nodiscard]] std::vector<RecordLock> take_gaps() { return std::exchange(gaps_, {}); }

 private:
  AcquiredRecords(Acquisition acquisition, base::SharedBytes batches, std::vector<Range> ranges)
      : acquisition_(std::make_shared<const Acquisition>(std::move(acquisition))),
        batches_(std::move(batches)),
        ranges_(std::move(ranges)) {}

  // Of any batch but markers, acquired or not.
  [[nodiscard]] record::Result<bool> read(record::CodecContexts& contexts,
                                          record::RecordView& record);
  void pass_gaps_before(base::Offset offset);

  std::shared_ptr<const Acquisition> acquisition_;
  record::BatchIterator batches_;
  std::optional<record::RecordReader> reader_;
  base::Offset read_to_{0};    // behind the last whole batch
  std::vector<Range> ranges_;  // in order; what is passed is cut off
  std::size_t range_ = 0;      // the first that is not passed
  std::vector<RecordLock> gaps_;
};

}  // namespace moldau::client
