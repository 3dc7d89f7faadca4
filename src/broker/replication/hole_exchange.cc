#include "replication/hole_exchange.h"

#include <algorithm>
#include <utility>

#include "record/placeholder.h"
#include "wire/tag_content.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kHoleRequestBytes = 32;
constexpr std::size_t kHoleResponseBytes = 50;
constexpr std::int8_t kReadyAndWhole = 2;

// Collects the patches of one response.
class HolePlanner {
 public:
  HolePlanner(const HoleFacts& facts, const HoleResponse& response)
      : facts_(&facts),
        response_(&response),
        limit_(std::min(facts.hole.upto, facts.agreed_upto)),
        plan_{.next = std::max(facts.from, response.log_start)} {}

  // False when the rest of the response does not matter.
  bool add(const record::BatchView& batch) {
    const record::BatchHeader& header = batch.header();
    if (!skip_to(header.base_offset) || plan_.next >= limit_) return false;
    if (header.next_offset() <= plan_.next) return end(HoleVerdict::kUncovered);
    if (record::is_placeholder(header)) {
      plan_.next = std::min(header.next_offset(), limit_);
      return true;
    }
    // The log start may lie inside a batch.
    const base::Offset lowest = plan_.patches.empty() ? facts_->from : plan_.next;
    if (header.base_offset < lowest || header.next_offset() > limit_ ||
        batch.magic() != record::kMagic2 || !batch.check_crc()) {
      return end(HoleVerdict::kUncovered);
    }
    const bool is_thinned = header.record_count <= header.last_offset_delta;
    if (!may_gain(header) || (is_thinned && !may_lack(header.base_offset))) {
      return end(HoleVerdict::kPurged);
    }
    plan_.next = header.base_offset;
    extend_to(header.next_offset()).batches.push_back(batch.stored());
    return true;
  }

  // The other log has no batch below this offset.
  bool skip_to(base::Offset offset) {
    offset = std::min(offset, limit_);
    if (offset <= plan_.next) return true;
    if (response_->compacted_upto <= plan_.next) return end(HoleVerdict::kUncovered);
    if (!may_lack(plan_.next)) return end(HoleVerdict::kPurged);
    extend_to(offset);
    return true;
  }

  HolePlan finish() {
    if (plan_.verdict == HoleVerdict::kAskOn && plan_.next >= facts_->hole.upto) {
      plan_.verdict = HoleVerdict::kDone;
    }
    const bool is_stuck = plan_.next >= limit_ || plan_.next <= facts_->from;
    if (plan_.verdict == HoleVerdict::kAskOn && is_stuck) plan_.verdict = HoleVerdict::kUncovered;
    return std::move(plan_);
  }

 private:
  // This log may have purged the tombstone or the marker of the batch.
  [[nodiscard]] bool may_gain(const record::BatchHeader& header) const {
    if (facts_->purged_upto <= header.base_offset) return true;
    return response_->purged_upto >= facts_->purged_upto && !header.attributes.transactional();
  }

  // The other log may have purged a tombstone or a marker there, which this log's records need.
  [[nodiscard]] bool may_lack(base::Offset offset) const {
    if (response_->purged_upto <= offset) return true;
    return facts_->purged_upto >= response_->purged_upto && !facts_->hole.ends_transaction;
  }

  storage::Patch& extend_to(base::Offset upto) {
    if (plan_.patches.empty() || plan_.patches.back().upto != plan_.next) {
      plan_.patches.push_back({.from = plan_.next});
    }
    plan_.next = plan_.patches.back().upto = upto;
    return plan_.patches.back();
  }

  bool end(HoleVerdict verdict) {
    plan_.verdict = verdict;
    return false;
  }

  const HoleFacts* facts_;
  const HoleResponse* response_;
  base::Offset limit_;
  HolePlan plan_;
};

}  // namespace

wire::UnknownTag hole_tag(const HoleRequest& request) {
  wire::Writer out;
  out.uuid(request.partition.topic_id.value());
  out.i32(request.partition.partition.value());
  out.i64(request.from.value());
  out.i32(request.epoch.value());
  return wire::finish_tag(kHoleTag, out);
}

std::optional<HoleRequest> hole_request_in(const wire::UnknownTags& tags) {
  const base::SharedBytes content = wire::tag_content(tags, kHoleTag);
  if (content.size() < kHoleRequestBytes) return std::nullopt;
  wire::Reader in(content);
  HoleRequest request;
  request.partition.topic_id = base::TopicId(in.uuid());
  request.partition.partition = base::PartitionIndex(in.i32());
  request.from = base::Offset(in.i64());
  request.epoch = base::LeaderEpoch(in.i32());
  return request;
}

wire::UnknownTag hole_tag(const HoleResponse& response) {
  wire::Writer out;
  out.i8(response.ready && response.whole ? kReadyAndWhole
                                          : static_cast<std::int8_t>(response.ready));
  out.i8(response.leads ? 1 : 0);
  out.i32(response.epoch_end.epoch.value());
  out.i64(response.epoch_end.end_offset.value());
  out.i32(response.end.last_epoch.value());
  out.i64(response.end.offset.value());
  out.i64(response.log_start.value());
  out.i64(response.compacted_upto.value());
  out.i64(response.purged_upto.value());
  base::ByteChain content;
  content.append(wire::finish_tag(kHoleTag, out).bytes);
  content.append(response.batches);
  return {.tag = kHoleTag, .bytes = content.flatten()};
}

std::optional<HoleResponse> hole_response_in(const wire::UnknownTags& tags) {
  const base::SharedBytes content = wire::tag_content(tags, kHoleTag);
  if (content.size() < kHoleResponseBytes) return std::nullopt;
  wire::Reader in(content);
  const std::int8_t state = in.i8();
  return HoleResponse{
      .ready = state != 0,
      .whole = state == kReadyAndWhole,
      .leads = in.i8() != 0,
      .epoch_end = {.epoch = base::LeaderEpoch(in.i32()), .end_offset = base::Offset(in.i64())},
      .end = {.last_epoch = base::LeaderEpoch(in.i32()), .offset = base::Offset(in.i64())},
      .log_start = base::Offset(in.i64()),
      .compacted_upto = base::Offset(in.i64()),
      .purged_upto = base::Offset(in.i64()),
      .batches = content.slice(kHoleResponseBytes)};
}

HolePlan plan_hole(const HoleFacts& facts, const HoleResponse& response) {
  HolePlanner planner(facts, response);
  if (response.batches.empty()) planner.skip_to(response.end.offset);
  for (record::BatchIterator batches(response.batches);;) {
    const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt);
    if (!batch || !planner.add(*batch)) return planner.finish();
  }
}

void clip_placeholder(record::StoredBatch& first, base::Offset log_end) {
  const record::BatchHeader& header = first.header;
  if (!record::is_placeholder(header)) return;
  if (header.base_offset >= log_end || header.next_offset() <= log_end) return;
  const base::SharedBytes rest =
      record::placeholder_batch({.from = log_end,
                                 .upto = header.next_offset(),
                                 .leader_epoch = header.partition_leader_epoch},
                                record::kPlaceholderBytes);
  first = record::BatchView::parse(rest).value().stored();
}

}  // namespace moldau::broker
