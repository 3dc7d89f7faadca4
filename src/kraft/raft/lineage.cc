#include "raft/lineage.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "base/bytes.h"
#include "base/endian.h"
#include "raft/quorum_config.h"
#include "wire/tag_content.h"

namespace moldau::raft {
namespace {

// Where the fields start.
constexpr std::size_t kLineageDirectory = 4;
constexpr std::size_t kLineageFounded = 20;
constexpr std::size_t kLineageVoters = 28;
constexpr std::size_t kLineageEpoch = 36;
constexpr std::size_t kLineageBegan = 40;
constexpr std::size_t kLineageBytes = 48;

constexpr std::string_view kUsualListener = "CONTROLLER";

// The port, the listener's name and a slash unless the name is the usual one, and the host.
base::SharedBytes encode_voter_address(const ToldAddress& address) {
  std::vector<std::byte> bytes(sizeof address.at.port);
  base::store_be(bytes.data(), address.at.port);
  const std::string text = address.listener == kUsualListener
                               ? address.at.host
                               : address.listener + "/" + address.at.host;
  const base::Bytes rest = base::as_bytes(text);
  bytes.insert(bytes.end(), rest.begin(), rest.end());
  return base::SharedBytes::copy_of(base::Bytes(bytes));
}

std::optional<ToldAddress> decode_voter_address(base::Bytes bytes) {
  constexpr std::size_t kTextAt = sizeof(std::uint16_t);
  if (bytes.size() < kTextAt || bytes.size() > kTextAt + kEndpointTextMax) return std::nullopt;
  std::string_view host = base::as_text(bytes.subspan(kTextAt));
  std::string_view listener = kUsualListener;
  if (const std::size_t slash = host.rfind('/'); slash != std::string_view::npos) {
    listener = host.substr(0, slash);
    host.remove_prefix(slash + 1);
  }
  if (host.empty()) return std::nullopt;
  return ToldAddress{
      .listener = std::string(listener),
      .at = {.host = std::string(host), .port = base::load_be<std::uint16_t>(bytes.data())}};
}

void add_history_tag(wire::UnknownTags& tags, std::uint32_t tag, const EpochHistory& history) {
  if (history.empty()) return;
  std::vector<std::byte> spans;
  append_history(spans, history);
  tags.push_back({.tag = tag, .bytes = base::SharedBytes::copy_of(base::Bytes(spans))});
}

}  // namespace

wire::UnknownTags lineage_tags(const std::optional<Lineage>& lineage) {
  if (!lineage) return {};
  std::array<std::byte, kLineageBytes> bytes{};
  std::byte* const out = bytes.data();
  const base::Uuid directory = lineage->replica.directory.value();
  const EpochMark mark = lineage->mark.value_or(EpochMark{});
  base::store_be(out, lineage->replica.id.value());
  base::store_be(out + kLineageDirectory, directory.msb);
  base::store_be(out + kLineageDirectory + sizeof directory.msb, directory.lsb);
  base::store_be(out + kLineageFounded, lineage->founded.value_or(base::Timestamp(-1)).value());
  base::store_be(out + kLineageVoters, lineage->voters_offset.value_or(base::kNoOffset).value());
  base::store_be(out + kLineageEpoch, mark.epoch.value());
  base::store_be(out + kLineageBegan, mark.began.value());
  wire::UnknownTags tags;
  tags.push_back({.tag = kLineageTag, .bytes = base::SharedBytes::copy_of(bytes)});
  add_history_tag(tags, kEpochHistoryTag, lineage->history);
  if (lineage->testimony) {
    const std::vector<std::byte> told = encode_testimony(*lineage->testimony);
    tags.push_back({.tag = kTestimonyTag, .bytes = base::SharedBytes::copy_of(base::Bytes(told))});
  }
  if (lineage->address) {
    tags.push_back({.tag = kVoterAddressTag, .bytes = encode_voter_address(*lineage->address)});
  }
  add_history_tag(tags, kUncommittedEpochsTag, lineage->uncommitted);
  return tags;
}

std::optional<Lineage> lineage_in(const wire::UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kLineageTag, &wire::UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() < kLineageBytes) return std::nullopt;
  const std::byte* const in = found->bytes.data();
  Lineage lineage;
  lineage.replica.id = base::BrokerId(base::load_be<std::int32_t>(in));
  lineage.replica.directory = base::DirectoryId(base::Uuid{
      .msb = base::load_be<std::uint64_t>(in + kLineageDirectory),
      .lsb = base::load_be<std::uint64_t>(in + kLineageDirectory + sizeof(std::uint64_t))});
  if (const auto founded = base::load_be<std::int64_t>(in + kLineageFounded); founded >= 0) {
    lineage.founded = base::Timestamp(founded);
  }
  if (const auto offset = base::load_be<std::int64_t>(in + kLineageVoters); offset >= 0) {
    lineage.voters_offset = base::Offset(offset);
  }
  if (const auto began = base::load_be<std::int64_t>(in + kLineageBegan); began >= 0) {
    lineage.mark = {.epoch = base::LeaderEpoch(base::load_be<std::int32_t>(in + kLineageEpoch)),
                    .began = base::Timestamp(began)};
  }
  const base::SharedBytes spans = wire::tag_content(tags, kEpochHistoryTag);
  lineage.history = decode_history(spans.span());
  const base::SharedBytes told = wire::tag_content(tags, kTestimonyTag);
  lineage.testimony = decode_testimony(told.span());
  const base::SharedBytes address = wire::tag_content(tags, kVoterAddressTag);
  lineage.address = decode_voter_address(address.span());
  const base::SharedBytes uncommitted = wire::tag_content(tags, kUncommittedEpochsTag);
  lineage.uncommitted = decode_history(uncommitted.span());
  return lineage;
}

}  // namespace moldau::raft
