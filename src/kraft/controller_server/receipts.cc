#include "controller_server/receipts.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace moldau::broker {
namespace {

// Frozen, as is the content.
constexpr std::uint32_t kReceiptTag = 19'833;

}  // namespace

metadata::Record Receipts::record(const base::Uuid& id, const base::SharedBytes& response) {
  wire::Writer out;
  out.uuid(id);
  if (!response.empty()) out.raw(response.span());
  wire::NoOpRecord no_op;
  no_op.unknown_tags.push_back(wire::finish_tag(kReceiptTag, out));
  return {.record = std::move(no_op), .version = 0};
}

bool Receipts::may_be_decided(const wire::ForwardId& attempt) const {
  return responses_.contains(attempt.id) ||
         (attempt.repeats_after != base::kNoOffset && attempt.repeats_after < forgotten_to_);
}

void Receipts::replay(std::span<const metadata::Record> batch, base::Offset last_offset) {
  const auto* no_op = batch.empty() ? nullptr : std::get_if<wire::NoOpRecord>(&batch.back().record);
  if (no_op == nullptr) return;
  const base::SharedBytes content = wire::tag_content(no_op->unknown_tags, kReceiptTag);
  if (content.size() < sizeof(base::Uuid)) return;
  wire::Reader in(content);
  // A slice would keep the whole batch in memory.
  add(in.uuid(), last_offset,
      base::SharedBytes::copy_of(content.span().subspan(sizeof(base::Uuid))));
}

void Receipts::add(const base::Uuid& id, base::Offset offset, base::SharedBytes response) {
  const std::size_t size = response.size();
  if (!responses_.try_emplace(id, std::move(response)).second) return;
  bytes_ += size;
  order_.push_back({.id = id, .offset = offset});
  while (order_.size() > kReceiptsMax || bytes_ > kReceiptBytesMax) {
    forgotten_to_ = std::max(forgotten_to_, order_.front().offset);
    erase(order_.front().id);
    order_.pop_front();
  }
}

void Receipts::roll_back_to(base::Offset last_offset) {
  while (!order_.empty() && order_.back().offset > last_offset) {
    erase(order_.back().id);
    order_.pop_back();
  }
}

void Receipts::erase(const base::Uuid& id) {
  bytes_ -= responses_.at(id).size();
  responses_.erase(id);
}

}  // namespace moldau::broker
