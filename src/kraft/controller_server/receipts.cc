#include "controller_server/receipts.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "wire/quorum_tags.h"

namespace moldau::broker {

metadata::Record Receipts::record(const base::Uuid& id, const base::SharedBytes& response) {
  wire::NoOpRecord no_op;
  no_op.unknown_tags.push_back(wire::receipt_body_tag({.id = id, .response = response}));
  return {.record = std::move(no_op), .version = 0};
}

bool Receipts::may_be_decided(const wire::ForwardId& attempt) const {
  return responses_.contains(attempt.id) ||
         (attempt.repeats_after != base::kNoOffset && attempt.repeats_after < forgotten_to_);
}

void Receipts::replay(std::span<const metadata::Record> batch, base::Offset last_offset) {
  const auto* no_op = batch.empty() ? nullptr : std::get_if<wire::NoOpRecord>(&batch.back().record);
  if (no_op == nullptr) return;
  const auto receipt = wire::receipt_body_in(no_op->unknown_tags);
  if (!receipt) return;
  // A slice would keep the whole batch in memory.
  add(receipt->id, last_offset, base::SharedBytes::copy_of(receipt->response.span()));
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
