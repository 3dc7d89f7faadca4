#include "replication/hole_exchange.h"

#include <algorithm>
#include <utility>

#include "record/placeholder.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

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
  return wire::hole_request_body_tag({.topic_id = request.partition.topic_id,
                                      .partition = request.partition.partition,
                                      .from = request.from,
                                      .epoch = request.epoch});
}

std::optional<HoleRequest> hole_request_in(const wire::UnknownTags& tags) {
  const auto body = wire::hole_request_body_in(tags);
  if (!body) return std::nullopt;
  return HoleRequest{
      .partition = {body->topic_id, body->partition}, .from = body->from, .epoch = body->epoch};
}

wire::UnknownTag hole_tag(const HoleResponse& response) {
  const bool whole = response.ready && response.whole;
  return wire::hole_response_body_tag(
      {.ready = whole ? kReadyAndWhole : static_cast<std::int8_t>(response.ready),
       .leads = response.leads,
       .epoch = response.epoch_end.epoch,
       .epoch_end = response.epoch_end.end_offset,
       .last_epoch = response.end.last_epoch,
       .log_end = response.end.offset,
       .log_start = response.log_start,
       .compacted_upto = response.compacted_upto,
       .purged_upto = response.purged_upto,
       .batches = response.batches});
}

std::optional<HoleResponse> hole_response_in(const wire::UnknownTags& tags) {
  auto body = wire::hole_response_body_in(tags);
  if (!body) return std::nullopt;
  return HoleResponse{.ready = body->ready != 0,
                      .whole = body->ready == kReadyAndWhole,
                      .leads = body->leads,
                      .epoch_end = {.epoch = body->epoch, .end_offset = body->epoch_end},
                      .end = {.last_epoch = body->last_epoch, .offset = body->log_end},
                      .log_start = body->log_start,
                      .compacted_upto = body->compacted_upto,
                      .purged_upto = body->purged_upto,
                      .batches = std::move(body->batches)};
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
