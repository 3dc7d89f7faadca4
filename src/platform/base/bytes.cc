#include "base/bytes.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

#include "base/block_pool.h"
#include "base/large_blocks.h"

namespace moldau::base {
namespace {

std::atomic<LargeBlockSource*>& large_block_source() {
  static std::atomic<LargeBlockSource*> source = nullptr;
  return source;
}

LargeBlockSource* source_for(std::size_t capacity) {
  return capacity < kDiskBlockBytesMin ? nullptr : large_block_source().load();
}

static_assert(BlockPool::kBlockBytesMax < kDiskBlockBytesMin);

void* take_block(std::size_t capacity) {
  const std::size_t bytes = sizeof(internal::Block) + capacity;
  if (bytes <= BlockPool::kBlockBytesMax) return take_reused(bytes);
  LargeBlockSource* const source = capacity < kLargeBlockBytes ? nullptr : source_for(capacity);
  void* const memory = source == nullptr ? nullptr : source->take(bytes);
  return memory == nullptr ? std::malloc(bytes) : memory;
}

void give_back_block(void* memory, std::size_t capacity) {
  const std::size_t bytes = sizeof(internal::Block) + capacity;
  if (bytes <= BlockPool::kBlockBytesMax) return give_back_reused(memory, bytes);
  LargeBlockSource* const source = source_for(capacity);
  if (source == nullptr || !source->give_back(memory, bytes)) std::free(memory);
}

}  // namespace

void set_large_block_source(LargeBlockSource& source) { large_block_source() = &source; }

namespace internal {

Block* Block::allocate(std::size_t capacity) {
  void* const memory = take_block(capacity);
  // Out of memory is fatal by design: there is nothing left to do it with.
  ASSERT(memory != nullptr);
  auto* block = ::new (memory) Block;
  block->capacity = capacity;
  return block;
}

static Mapping*& mapping_of(Block& block) { return *reinterpret_cast<Mapping**>(block.data()); }

void Block::release() {
  if (references.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
  if (mapped) std::default_delete<Mapping>()(mapping_of(*this));
  const std::size_t allocated = mapped ? sizeof(void*) : capacity;
  this->~Block();
  give_back_block(this, allocated);
}

}  // namespace internal

SharedBytes SharedBytes::copy_of(Bytes bytes) {
  ByteBuffer buffer(bytes.size());
  buffer.append(bytes);
  return buffer.freeze();
}

SharedBytes SharedBytes::of_mapping(std::unique_ptr<Mapping> mapping) {
  const Bytes bytes = mapping->bytes();
  auto* block = internal::Block::allocate(sizeof(void*));
  block->mapped = true;
  block->capacity = bytes.size();
  internal::mapping_of(*block) = mapping.release();
  return {block, bytes.data(), bytes.size()};
}

const Mapping* SharedBytes::mapping() const {
  return block_ != nullptr && block_->mapped ? internal::mapping_of(*block_) : nullptr;
}

SharedBytes SharedBytes::compacted() const {
  constexpr std::size_t kPinnedTimesMax = 4;
  if (pinned() <= size_ * kPinnedTimesMax) return *this;
  return copy_of(span());
}

ByteBuffer ByteBuffer::for_disk(std::size_t bytes, std::size_t alignment) {
  const std::size_t capacity = bytes + alignment;
  LargeBlockSource* const source = source_for(capacity);
  void* memory = source == nullptr ? nullptr : source->take(sizeof(internal::Block) + capacity);
  ByteBuffer buffer;
  if (memory == nullptr) return buffer;
  buffer.block_ = ::new (memory) internal::Block;
  buffer.block_->capacity = capacity;
  buffer.size_ = alignment - reinterpret_cast<std::uintptr_t>(buffer.block_->data()) % alignment;
  return buffer;
}

void ByteBuffer::reserve(std::size_t capacity) {
  if (capacity <= this->capacity()) return;
  auto* grown = internal::Block::allocate(capacity);
  if (block_ != nullptr) {
    std::memcpy(grown->data(), block_->data(), size_);
    block_->release();
  }
  block_ = grown;
}

void ByteBuffer::append(Bytes bytes) {
  if (bytes.empty()) return;
  std::memcpy(extend(bytes.size()).data(), bytes.data(), bytes.size());
}

void ByteBuffer::grow_by(std::size_t size) {
  constexpr std::size_t kFirstCapacity = 64;
  reserve(std::max({size_ + size, capacity() * 2, kFirstCapacity}));
}

SharedBytes ByteBuffer::freeze() {
  if (block_ == nullptr) return {};
  auto* block = std::exchange(block_, nullptr);
  return {block, block->data(), std::exchange(size_, 0)};
}

SharedBytes ByteArena::copy_of(Bytes bytes) {
  ASSERT(!bytes.empty());
  ASSERT(bytes.size() <= block_bytes_);
  if (used_.size() + bytes.size() > used_.pinned()) {
    auto* block = internal::Block::allocate(block_bytes_);
    used_ = SharedBytes(block, block->data(), 0);
  }
  // No slice reaches there yet.
  const std::size_t at = used_.size_;
  std::memcpy(used_.block_->data() + at, bytes.data(), bytes.size());
  used_.size_ += bytes.size();
  return used_.slice(at);
}

void ByteChain::reserve(std::size_t parts) {
  if (parts > 1) parts_.reserve(parts);
}

void ByteChain::append(SharedBytes bytes) {
  if (bytes.empty()) return;
  const bool first = empty();
  size_ += bytes.size();
  if (first) {
    only_ = std::move(bytes);
    return;
  }
  if (!only_.empty()) {
    parts_.reserve(2);
    parts_.push_back(std::move(only_));
  }
  parts_.push_back(std::move(bytes));
}

SharedBytes ByteChain::flatten() const {
  if (parts_.empty()) return only_;
  ByteBuffer buffer(size_);
  for (const auto& part : parts_) buffer.append(part.span());
  return buffer.freeze();
}

std::string to_hex(Bytes bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  text.reserve(bytes.size() * 2);
  for (const std::byte b : bytes) {
    text.push_back(kDigits[std::to_integer<unsigned>(b) >> 4]);
    text.push_back(kDigits[std::to_integer<unsigned>(b) & 15U]);
  }
  return text;
}

}  // namespace moldau::base
