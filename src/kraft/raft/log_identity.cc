#include "raft/log_identity.h"

#include <cstddef>
#include <string_view>

#include "base/bytes.h"
#include "raft/quorum_config.h"
#include "wire/quorum_tags.h"

namespace moldau::raft {
namespace {

constexpr std::string_view kUsualListener = "CONTROLLER";

// The listener's name and a slash precede the host, unless the name is the usual one.
wire::UnknownTag voter_address_tag(const AnnouncedAddress& address) {
  const std::string text = address.listener == kUsualListener
                               ? address.at.host
                               : address.listener + "/" + address.at.host;
  return wire::voter_address_body_tag(
      {.port = address.at.port, .host = base::SharedBytes::copy_of(text)});
}

std::optional<AnnouncedAddress> voter_address_in(const wire::UnknownTags& tags) {
  const auto body = wire::voter_address_body_in(tags);
  if (!body || body->host.size() > kEndpointTextMax) return std::nullopt;
  std::string_view host = body->host.text();
  std::string_view listener = kUsualListener;
  if (const std::size_t slash = host.rfind('/'); slash != std::string_view::npos) {
    listener = host.substr(0, slash);
    host.remove_prefix(slash + 1);
  }
  if (host.empty()) return std::nullopt;
  return AnnouncedAddress{.listener = std::string(listener),
                          .at = {.host = std::string(host), .port = body->port}};
}

void add_history_tag(wire::UnknownTags& tags, std::uint32_t tag, const EpochHistory& history) {
  if (history.empty()) return;
  std::vector<std::byte> spans;
  append_history(spans, history);
  tags.push_back({.tag = tag, .bytes = base::SharedBytes::copy_of(base::Bytes(spans))});
}

}  // namespace

wire::UnknownTags log_identity_tags(const std::optional<LogIdentity>& lineage) {
  if (!lineage) return {};
  const EpochFingerprint mark = lineage->mark.value_or(EpochFingerprint{});
  wire::UnknownTags tags;
  tags.push_back(wire::log_identity_body_tag(
      {.node = lineage->replica.id,
       .directory = lineage->replica.directory,
       .founded = lineage->founded.value_or(base::Timestamp(-1)),
       .voters_offset = lineage->voters_offset.value_or(base::kNoOffset),
       .epoch = mark.epoch,
       .began = mark.began}));
  add_history_tag(tags, wire::kEpochHistoryTag, lineage->history);
  if (lineage->testimony) {
    const std::vector<std::byte> told = encode_progress_report(*lineage->testimony);
    tags.push_back(
        {.tag = wire::kProgressReportTag, .bytes = base::SharedBytes::copy_of(base::Bytes(told))});
  }
  if (lineage->address) tags.push_back(voter_address_tag(*lineage->address));
  add_history_tag(tags, wire::kUncommittedEpochsTag, lineage->uncommitted);
  return tags;
}

std::optional<LogIdentity> log_identity_in(const wire::UnknownTags& tags) {
  const auto body = wire::log_identity_body_in(tags);
  if (!body) return std::nullopt;
  LogIdentity lineage;
  lineage.replica.id = body->node;
  lineage.replica.directory = body->directory;
  if (body->founded.value() >= 0) lineage.founded = body->founded;
  if (body->voters_offset.value() >= 0) lineage.voters_offset = body->voters_offset;
  if (body->began.value() >= 0) lineage.mark = {.epoch = body->epoch, .began = body->began};
  const base::SharedBytes spans = wire::tag_content(tags, wire::kEpochHistoryTag);
  lineage.history = decode_history(spans.span());
  const base::SharedBytes told = wire::tag_content(tags, wire::kProgressReportTag);
  lineage.testimony = decode_progress_report(told.span());
  lineage.address = voter_address_in(tags);
  const base::SharedBytes uncommitted = wire::tag_content(tags, wire::kUncommittedEpochsTag);
  lineage.uncommitted = decode_history(uncommitted.span());
  return lineage;
}

}  // namespace moldau::raft
