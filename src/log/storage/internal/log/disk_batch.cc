#include "storage/internal/log/disk_batch.h"

#include <utility>

namespace moldau::storage::internal {

DiskBatch::~DiskBatch() {
  for (const auto& operation : operations_) {
    if (operation->in_flight) disk_->abandon(*operation);
  }
}

void DiskBatch::clear() {
  ASSERT(pending_ == 0);
  used_ = 0;
}

std::size_t DiskBatch::add(rt::DiskOperation::Kind kind, rt::FileRef file, std::uint64_t position,
                           std::span<const base::Bytes> slices) {
  if (used_ == operations_.size()) operations_.push_back(std::make_unique<Operation>(*this));
  Operation& operation = *operations_[used_++];
  operation.result = 0;
  operation.sync_failed = false;
  operation.went_directly = false;
  operation.joins_next = false;
  operation.kind = kind;
  operation.file = std::move(file);
  operation.position = position;
  operation.slices = slices;
  return used_ - 1;
}

std::size_t DiskBatch::carry(const DiskBatch& other) {
  std::size_t bytes = 0;
  for (const auto& write : std::span(other.operations_).first(other.used_)) {
    ASSERT(write->kind == rt::DiskOperation::Kind::kWrite);
    add(write->kind, write->file, write->position, write->slices);
    for (const base::Bytes slice : write->slices) bytes += slice.size();
  }
  return bytes;
}

void DiskBatch::join_next() {
  for (const auto& write : std::span(operations_).first(used_)) write->joins_next = true;
}

void DiskBatch::give_results(std::size_t first, DiskBatch& other) const {
  for (std::size_t i = 0; i < other.used_; ++i) other.operations_[i]->result = result(first + i);
  other.release_files();
}

bool DiskBatch::start(std::coroutine_handle<> waiter) {
  waiter_ = waiter;
  // One more than there are, so that the last completion cannot resume before all are submitted.
  pending_ = used_ + 1;
  for (std::size_t i = 0; i < used_; ++i) {
    Operation& operation = *operations_[i];
    operation.in_flight = true;
    if (disk_->submit(operation)) {
      operation.in_flight = false;
      --pending_;
    }
  }
  return --pending_ > 0;
}

void DiskBatch::finished_one() {
  if (--pending_ == 0) waiter_.resume();
}

void DiskBatch::release_files() {
  for (std::size_t i = 0; i < used_; ++i) operations_[i]->file.reset();
}

}  // namespace moldau::storage::internal
