// Checks and compares fetched batches, and gives imports their origin.
#include "links/batches.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "record/control.h"

namespace moldau::links {
namespace {

bool is_thinned(const record::BatchHeader& header) {
  return header.record_count != std::int64_t{header.last_offset_delta} + 1;
}

}  // namespace

std::expected<Batches, std::string> whole_batches(const base::ByteChain& records) {
  // So that no sum with an offset overflows.
  constexpr base::Offset kOffsetMax(std::numeric_limits<std::int64_t>::max() / 2);
  Batches batches;
  record::BatchIterator iterator(records.flatten());
  for (base::Offset from(0);; from = batches.back().header().next_offset()) {
    auto next = iterator.next();
    if (!next) return std::unexpected("The source has sent a malformed batch.");
    std::optional<record::BatchView>& batch = *next;
    if (!batch) return batches;
    const std::string at = " at offset " + std::to_string(batch->header().base_offset.value());
    if (batch->magic() != record::kMagic2) {
      return std::unexpected("The source has records in a format older than Kafka 0.11's" + at +
                             ". Wait until its retention has removed them.");
    }
    if (batch->header().base_offset < from || batch->header().base_offset > kOffsetMax) {
      return std::unexpected("The source has sent a batch out of order" + at + ".");
    }
    if (!batch->check_crc()) {
      return std::unexpected("The source has sent a batch with a wrong checksum" + at + ".");
    }
    batches.push_back(std::move(*batch));
  }
}

bool has_holes(const Batches& batches, base::Offset from) {
  for (const record::BatchView& batch : batches) {
    if (batch.header().base_offset > from || is_thinned(batch.header())) return true;
    from = batch.header().next_offset();
  }
  return false;
}

record::StoredBatch reset_batch(base::Offset offset, base::Timestamp now) {
  record::StoredBatch batch = record::end_txn_batch({.committed = true,
                                                     .producer_id = record::kResetProducerId,
                                                     .producer_epoch = base::ProducerEpoch(0),
                                                     .timestamp = now});
  batch.header.base_offset = offset;
  return batch;
}

void keep_committed(Batches& batches, std::vector<AbortedFrom> aborted) {
  std::ranges::sort(aborted, std::greater(), &AbortedFrom::first_offset);
  std::set<base::ProducerId> aborting;
  Batches kept;
  for (record::BatchView& batch : batches) {
    const record::BatchHeader& header = batch.header();
    for (; !aborted.empty() && aborted.back().first_offset <= header.last_offset();
         aborted.pop_back()) {
      aborting.insert(aborted.back().producer_id);
    }
    if (header.attributes.control()) {
      const auto marker = record::read_end_txn(header, batch.body()).value_or(std::nullopt);
      if (marker && !marker->committed) aborting.erase(header.producer_id);
    } else if (header.record_count > 0 &&
               !(header.attributes.transactional() && aborting.contains(header.producer_id))) {
      kept.push_back(std::move(batch));
    }
  }
  batches = std::move(kept);
}

base::ProducerId origin_id(std::string_view cluster_id, const base::TopicId& topic) {
  base::Fnv64 hash;
  hash.add(cluster_id);
  hash.add(topic.to_string());
  // Not 0, which would be the id of the reset (frozen).
  const auto bits = static_cast<std::int64_t>(hash.value() >> 16);
  return base::ProducerId(record::kReservedProducerBase | std::max<std::int64_t>(bits, 1));
}

std::unexpected<std::string> unreadable_batch(const record::BatchView& batch) {
  return std::unexpected("The records of the batch at offset " +
                         std::to_string(batch.header().base_offset.value()) + " cannot be read.");
}

record::Origin origin_of(const record::BatchHeader& header, base::ProducerId holder) {
  return record::Origin::of(header).value_or(record::Origin{holder, header.next_offset()});
}

record::StoredBatch as_import(record::StoredBatch batch, const record::Origin& origin,
                              base::Offset offset) {
  origin.write_to(batch.header);
  batch.header.base_offset = offset;
  batch.header.crc = record::checksum(batch.header, batch.body.span());
  return batch;
}

}  // namespace moldau::links
