#include "link_state/tail.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "config/link_settings.h"
#include "record/control.h"

namespace moldau::links {

Tail Tail::of(base::Offset end, std::map<base::ProducerId, base::Offset> open) {
  Tail tail{.first = end, .end = end};
  for (const auto& [producer, began] : open) tail.first = std::min(tail.first, began);
  if (open.size() <= kTailTransactionsMax) tail.open = std::move(open);
  return tail;
}

std::string Tail::text() const {
  std::string text = std::to_string(first.value()) + "," + std::to_string(end.value());
  for (const auto& [producer, began] : open) {
    text += "," + std::to_string(producer.value()) + "," + std::to_string(began.value());
  }
  return text;
}

std::optional<Tail> Tail::parse(std::string_view text) {
  const std::vector<base::Offset> numbers = config::offsets_of(text);
  if (numbers.empty() || numbers.size() % 2 != 0) return std::nullopt;
  Tail tail{.first = numbers[0], .end = numbers[1]};
  for (std::size_t i = 2; i < numbers.size(); i += 2) {
    tail.open[base::ProducerId(numbers[i].value())] = numbers[i + 1];
  }
  return tail;
}

record::StoredBatch Tail::for_side_topic(record::StoredBatch batch) const {
  record::BatchHeader& header = batch.header;
  if (header.next_offset() > end || header.attributes.control()) return batch;
  const auto began = open.find(header.producer_id);
  if (header.attributes.transactional() &&
      (open.empty() || (began != open.end() && began->second <= header.base_offset))) {
    return batch;
  }
  // As compaction leaves it, so that it passes for the topic's batch when the copy resumes.
  batch.body = {};
  header.record_count = 0;
  header.attributes.set_codec(record::Codec::kNone);
  header.set_body_size(0);
  header.crc = record::checksum(header, batch.body.span());
  return batch;
}

std::optional<Tail> TailSearch::take(const record::StoredBatch& batch) {
  const record::BatchHeader& header = batch.header;
  if (!header.attributes.control()) {
    if (header.attributes.transactional())
      open_.try_emplace(header.producer_id, header.base_offset);
    return std::nullopt;
  }
  const auto marker = record::read_end_txn(header, batch.body).value_or(std::nullopt);
  // A coordinator may repeat a marker, which then commits nothing.
  if (!marker || !open_.contains(header.producer_id)) return std::nullopt;
  if (!marker->committed || header.base_offset < cut_end_) {
    open_.erase(header.producer_id);
    return std::nullopt;
  }
  return Tail::of(header.base_offset, open_);
}

}  // namespace moldau::links
