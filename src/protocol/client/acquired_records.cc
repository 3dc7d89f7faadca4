#include "client/acquired_records.h"

#include <algorithm>
#include <limits>
#include <string>

#include "base/result.h"

namespace moldau::client {

ClientResult<AcquiredRecords> AcquiredRecords::of(Acquisition acquisition,
                                                  base::SharedBytes batches,
                                                  std::vector<Range> ranges) {
  std::ranges::sort(ranges, {}, &Range::first);
  base::Offset before(-1);
  std::int64_t room = kAcquiredOffsetsMax;
  for (const Range& range : ranges) {
    if (range.first <= before || range.last < range.first || range.last - range.first >= room ||
        range.last.value() == std::numeric_limits<std::int64_t>::max()) {
      return fail(ClientErrorKind::kMalformed,
                  acquisition.partition.to_string() + ": the acquired offsets " +
                      std::to_string(range.first.value()) + " to " +
                      std::to_string(range.last.value()) + " overlap others, or are too many");
    }
    room -= range.last - range.first + 1;
    before = range.last;
  }
  return AcquiredRecords(std::move(acquisition), std::move(batches), std::move(ranges));
}

record::Result<bool> AcquiredRecords::read(record::CodecContexts& contexts,
                                           record::RecordView& record) {
  for (;;) {
    if (reader_ && TRY(reader_->next(record))) return true;
    reader_.reset();
    const std::optional<record::BatchView> batch = TRY(batches_.next());
    if (!batch) return false;
    read_to_ = batch->header().next_offset();
    if (read_to_ <= ranges_[range_].first) continue;
    // A marker is opened too: only its checksum says that it is one.
    reader_.emplace(TRY(record::RecordReader::open(*batch, contexts)));
    if (batch->header().attributes.control()) reader_.reset();
  }
}

void AcquiredRecords::pass_gaps_before(base::Offset offset) {
  while (range_ < ranges_.size() && ranges_[range_].first < offset) {
    Range& range = ranges_[range_];
    gaps_.push_back({.acquisition = acquisition_, .offset = range.first});
    range.first = range.first + 1;
    if (range.first > range.last) ++range_;
  }
}

ClientResult<bool> AcquiredRecords::next(record::CodecContexts& contexts, AcquiredRecord& record) {
  while (range_ < ranges_.size()) {
    const auto more = read(contexts, record.record);
    if (!more) {
      return fail(ClientErrorKind::kMalformed,
                  acquisition_->partition.to_string() + ", the batch at offset " +
                      std::to_string(ranges_[range_].first.value()) +
                      " or after it cannot be read: " + more.error().message);
    }
    if (!*more) {
      // An offset behind all batches may hold a record. Called a gap, that one would be lost.
      pass_gaps_before(read_to_);
      range_ = ranges_.size();
      break;
    }
    const base::Offset offset = record.record.offset;
    pass_gaps_before(offset);
    if (range_ == ranges_.size() || ranges_[range_].first != offset) continue;
    Range& range = ranges_[range_];
    record.lock = {.acquisition = acquisition_, .offset = offset};
    record.delivery_count = range.delivery_count;
    range.first = offset + 1;
    if (range.first > range.last) ++range_;
    return true;
  }
  return false;
}

}  // namespace moldau::client
