#include "tests/kafka/differential/aliases.h"

#include <algorithm>
#include <optional>

#include <fmt/core.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "record/batch.h"

namespace moldau::differential {
namespace {

constexpr std::uint64_t kAliasWord = 0xA11A500000000000ULL;
constexpr std::int32_t kFirstAliasSession = 1'000'000'000;
constexpr std::int64_t kProducerIdsInBlock = 1'000;
// Below the ids that follow a clock, and above those that the scripts make up.
constexpr std::int64_t kClockedProducerIdMin = std::int64_t{1} << 48;
// As Java prints them, 8-4-4-4-12 digits.
constexpr std::size_t kDashedLength = 36;

std::string dashed(base::Uuid id) {
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", id.msb >> 32U, id.msb >> 16U & 0xFFFFU,
                     id.msb & 0xFFFFU, id.lsb >> 48U, id.lsb & 0xFFFFFFFFFFFFULL);
}

std::optional<base::Uuid> parse_dashed(std::string_view text) {
  base::Uuid id;
  std::size_t digits = 0;
  for (std::size_t i = 0; i < kDashedLength; ++i) {
    const bool dash = i == 8 || i == 13 || i == 18 || i == 23;
    if (dash != (text[i] == '-')) return std::nullopt;
    if (dash) continue;
    const std::size_t digit = std::string_view("0123456789abcdef").find(text[i]);
    if (digit == std::string_view::npos) return std::nullopt;
    std::uint64_t& word = digits++ < 16 ? id.msb : id.lsb;
    word = word << 4U | digit;
  }
  return id;
}

template <class Translate>
std::string replace_ids(std::string text, const Translate& translate) {
  for (std::size_t at = 0; at + kDashedLength <= text.size(); ++at) {
    const auto id = parse_dashed(std::string_view(text).substr(at, kDashedLength));
    if (!id) continue;
    text.replace(at, kDashedLength, dashed(translate(*id)));
    at += kDashedLength - 1;
  }
  return text;
}

void replace_all(std::string& text, std::string_view what, std::string_view by) {
  if (what.empty()) return;
  for (std::size_t at = text.find(what); at != std::string::npos; at = text.find(what, at)) {
    text.replace(at, what.size(), by);
    at += by.size();
  }
}

template <class Translate>
base::ByteChain replace_producers(const base::ByteChain& batches, const Translate& translate) {
  constexpr std::size_t kLengthAt = 8;
  constexpr std::size_t kChecksumAt = 17;
  constexpr std::size_t kProducerAt = 43;
  const base::SharedBytes flat = batches.flatten();
  std::vector<std::byte> bytes(flat.span().begin(), flat.span().end());
  for (std::size_t at = 0; at + record::kBatchHeaderBytes <= bytes.size();) {
    std::byte* batch = &bytes[at];
    const std::size_t size = std::min(
        bytes.size() - at, kLengthAt + 4 + base::load_be<std::uint32_t>(batch + kLengthAt));
    if (size < record::kBatchHeaderBytes || batch[record::kMagicPosition] != std::byte{2}) break;
    const base::Bytes covered = base::Bytes(batch, size).subspan(record::kAttributesPosition);
    const std::uint32_t fault =
        base::load_be<std::uint32_t>(batch + kChecksumAt) ^ base::crc32c(covered);
    const base::ProducerId id(base::load_be<std::int64_t>(batch + kProducerAt));
    base::store_be(batch + kProducerAt, translate(id).value());
    base::store_be(batch + kChecksumAt, base::crc32c(covered) ^ fault);
    at += size;
  }
  return base::ByteChain(base::SharedBytes::copy_of(base::Bytes(bytes)));
}

}  // namespace

base::ProducerId Aliases::alias(base::ProducerId id) {
  if (id.value() < kClockedProducerIdMin) return id;
  auto at = std::ranges::find_if(producer_blocks_, [id](std::int64_t first) {
    return id.value() >= first && id.value() - first < kProducerIdsInBlock;
  });
  if (at == producer_blocks_.end()) at = producer_blocks_.insert(at, id.value());
  return id - *at + ((at - producer_blocks_.begin()) * kProducerIdsInBlock);
}

base::ProducerId Aliases::actual(base::ProducerId alias) const {
  const auto number = static_cast<std::size_t>(alias.value() / kProducerIdsInBlock);
  if (alias.value() < 0 || number >= producer_blocks_.size()) return alias;
  return base::ProducerId(producer_blocks_[number] + (alias.value() % kProducerIdsInBlock));
}

base::ByteChain Aliases::alias(const base::ByteChain& batches) {
  return replace_producers(batches, [this](base::ProducerId id) { return alias(id); });
}

base::ByteChain Aliases::actual(const base::ByteChain& batches) const {
  return replace_producers(batches, [this](base::ProducerId id) { return actual(id); });
}

base::Uuid Aliases::alias(base::Uuid id) {
  if (id.msb == 0) return id;  // reserved
  const auto [at, is_new] = numbers_.try_emplace(id, ids_.size());
  if (is_new) ids_.push_back(id);
  return {.msb = kAliasWord, .lsb = at->second};
}

base::Uuid Aliases::actual(base::Uuid alias) const {
  return alias.msb == kAliasWord && alias.lsb < ids_.size() ? ids_[alias.lsb] : alias;
}

std::string Aliases::alias(std::string text) {
  replace_all(text, folder_, kAliasFolder);
  replace_all(text, fmt::format(":{}", port_), fmt::format(":{}", kAliasPort));
  replace_all(text, fmt::format(":{}", port_ + 1), fmt::format(":{}", kAliasPort + 1));
  // Topic ids in messages.
  for (const auto& [id, number] : numbers_) {
    if (text.size() < 22) break;
    replace_all(text, id.to_string(), base::Uuid{.msb = kAliasWord, .lsb = number}.to_string());
  }
  return replace_ids(std::move(text), [this](base::Uuid id) { return alias(id); });
}

std::string Aliases::actual(std::string text) const {
  return replace_ids(std::move(text), [this](base::Uuid id) { return actual(id); });
}

std::int32_t Aliases::alias_session(std::int32_t id) {
  if (id <= 0) return id;
  const auto at = std::ranges::find(sessions_, id);
  const auto number = static_cast<std::int32_t>(at - sessions_.begin());
  if (at == sessions_.end()) sessions_.push_back(id);
  return kFirstAliasSession + number;
}

std::int32_t Aliases::actual_session(std::int32_t alias) const {
  const std::int32_t number = alias - kFirstAliasSession;
  return number >= 0 && number < std::ssize(sessions_) ? sessions_[static_cast<std::size_t>(number)]
                                                       : alias;
}

}  // namespace moldau::differential
