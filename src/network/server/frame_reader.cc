#include "server/frame_reader.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/block_growth.h"
#include "base/endian.h"
#include "base/result.h"

namespace moldau::broker {
namespace {

// Such as broker-1-fetcher-0, also in Kafka. An application may well be called broker-gateway.
bool is_client_id_of_broker(std::string_view id) {
  constexpr std::string_view kPrefix = "broker-";
  if (!id.starts_with(kPrefix)) return false;
  id.remove_prefix(kPrefix.size());
  const std::size_t digits = std::min(id.find_first_not_of("0123456789"), id.size());
  id.remove_prefix(digits);
  return digits > 0 && (id.starts_with("-fetcher-") || id.starts_with("-transactions") ||
                        id.starts_with("-txn-marker-sender") || id.starts_with("-link"));
}

bool has_client_id_of_node(base::Bytes frame) {
  constexpr std::size_t kClientIdAt = 10;
  const std::string_view id = base::as_text(frame.subspan(std::min(frame.size(), kClientIdAt)));
  return is_client_id_of_broker(id) || id.starts_with("moldau-edge") ||
         id.starts_with("__moldau_audit");
}

}  // namespace

rt::Task<std::expected<void, FrameError>> FrameReader::stage(std::size_t bytes) {
  ASSERT(bytes <= kFrameStagingBytes);
  if (staged_to_ - staged_from_ >= bytes) co_return {};
  // next() may have kept only the staged bytes.
  if (!staged().empty()) static_cast<void>(staging_.extend(kFrameStagingBytes - staging_.size()));
  if (staged_from_ + bytes > kFrameStagingBytes) {
    const base::MutableBytes block = staging_.mutable_span();
    std::memmove(block.data(), block.data() + staged_from_, staged_to_ - staged_from_);
    staged_to_ -= staged_from_;
    staged_from_ = 0;
  }
  while (staged_to_ - staged_from_ < bytes) {
    rt::IoResult<std::size_t> count = 0;
    if (staged_to_ == staged_from_) {
      // The next request may be hours away.
      staging_ = base::ByteBuffer();
      staged_from_ = staged_to_ = 0;
      count = co_await connection_->receive(base::MutableBytes());
    }
    if (count) {
      if (staging_.size() == 0) static_cast<void>(staging_.extend(kFrameStagingBytes));
      count = co_await connection_->receive(staging_.mutable_span().subspan(staged_to_));
    }
    if (!count) {
      const bool between_frames = !in_frame_ && staged_to_ == staged_from_ &&
                                  count.error().code == rt::IoErrorCode::kClosed;
      co_return std::unexpected(between_frames ? FrameError::kClosed : FrameError::kCut);
    }
    staged_to_ += *count;
    received_bytes_ += *count;
  }
  co_return {};
}

rt::Task<std::expected<void, FrameError>> FrameReader::receive_rest(base::ByteBuffer& block,
                                                                    std::size_t size,
                                                                    FrameBudget::Share& share,
                                                                    rt::StopToken token) {
  while (block.size() < size) {
    if (block.size() == share.bytes()) {
      const std::size_t first = budget_->is_ample() ? kFrameFirstBytes : 0;
      const std::size_t charged = std::min(size, std::max(share.bytes() * 2, first));
      if (!co_await share.take(charged - share.bytes(), token)) {
        co_return std::unexpected(FrameError::kStopped);
      }
    }
    if (block.size() == block.capacity()) {
      // Pages that are reserved and not used yet may be resident from an earlier use.
      const std::size_t charged = share.over() ? size : share.bytes();
      const std::size_t ahead = base::next_capacity(size, block.size(), kFrameFirstBytes);
      block.reserve(budget_->is_tight() ? charged : ahead);
    }
    const std::size_t room = std::min(block.capacity(), share.bytes()) - block.size();
    const std::size_t before = block.size();
    receiving_ = &share;
    const auto count = co_await connection_->receive_announced(block.extend(room));
    receiving_ = nullptr;
    if (!count) co_return std::unexpected(FrameError::kCut);
    block.shrink(before + *count);
    received_bytes_ += *count;
  }
  co_return {};
}

[[clang::coro_wrapper]] rt::Task<std::expected<void, FrameError>> FrameReader::begin() {
  return stage(1);
}

rt::Task<std::expected<Frame, FrameError>> FrameReader::next(rt::StopToken token) {
  if (staged().size() < sizeof(std::int32_t)) CO_TRY(co_await stage(sizeof(std::int32_t)));
  const auto size = base::load_be<std::int32_t>(staged().data());
  if (size < 0 || static_cast<std::size_t>(size) > frame_bytes_max_) {
    refused_size_ = size;
    co_return std::unexpected(size < 0 ? FrameError::kNegative : FrameError::kOversized);
  }
  staged_from_ += sizeof(std::int32_t);
  in_frame_ = true;

  const auto frame_size = static_cast<std::size_t>(size);
  const std::size_t staged_first = std::min(frame_size, kFrameStagingBytes);
  if (staged().size() < staged_first) CO_TRY(co_await stage(staged_first));
  if (!known_ && of_nodes_ != nullptr && has_client_id_of_node(staged().first(staged_first))) {
    claims_node_ = true;
  }
  const bool of_node = claims_node_ && may_be_node_.value_or(frame_size == staged_first);
  budget_ = of_node ? of_nodes_ : of_clients_;
  Frame frame{.bytes = {}, .share = FrameBudget::Share(*budget_, known_, small_bytes_)};
  frame.share.expect(frame_size);
  const bool trusted = sends_large_ && budget_->is_ample();
  const std::size_t first = std::min(frame_size, trusted ? kFrameFirstBytes : kFrameClaimBytes);
  if (!co_await frame.share.take(first, token)) co_return std::unexpected(FrameError::kStopped);
  base::ByteBuffer block(first);
  const std::size_t here = std::min(frame_size, staged_to_ - staged_from_);
  block.append(staged().first(here));
  staged_from_ += here;
  // A connection may wait long before it reads on, and its share has no room for the whole block.
  if (budget_->is_tight() && staging_.size() == kFrameStagingBytes &&
      staged().size() <= kFrameStagingBytes / 2) {
    base::ByteBuffer rest;
    rest.append(staged());
    staging_ = std::move(rest);
    staged_from_ = 0;
    staged_to_ = staging_.size();
  }
  if (here < frame_size) CO_TRY(co_await receive_rest(block, frame_size, frame.share, token));
  in_frame_ = false;
  known_ = true;
  sends_large_ = sends_large_ || frame_size > kFrameClaimBytes;
  frame.share.complete();
  frame.bytes = block.freeze();
  co_return frame;
}

}  // namespace moldau::broker
