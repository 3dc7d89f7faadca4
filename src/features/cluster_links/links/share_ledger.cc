#include "links/share_ledger.h"

#include <ranges>
#include <string>

#include "base/sip_hash.h"
#include "link_state/linked_topic.h"

namespace moldau::links {
namespace {

// Frozen, as the hashes are.
constexpr std::string_view kSharePagePrefix = "ledger.shares.";

std::string share_page_of(const base::GroupId& group) {
  return std::string(kSharePagePrefix) +
         std::to_string(base::sip_hash({}, base::as_bytes(group.view())).low);
}

std::string_view share_page_in(const metadata::Image& image [[clang::lifetimebound]],
                               const LinkSpec& link, const base::GroupId& group) {
  return config::text_at(stored_link(image, link.name), share_page_of(group));
}

}  // namespace

AccessId share_partition_id(const base::TopicIdPartition& id, base::Timestamp since) {
  const std::string name = id.topic_id.to_string() + "/" + std::to_string(id.partition.value()) +
                           "/" + std::to_string(since.value());
  return base::sip_hash({}, base::as_bytes(name)).low;
}

ShareBeginnings share_beginnings(const metadata::Image& image, const LinkSpec& link,
                                 const base::GroupId& group) {
  ShareBeginnings beginnings;
  for (const auto& [id, entry] : page_entries(share_page_in(image, link, group))) {
    beginnings.emplace(id, base::Offset(static_cast<std::int64_t>(entry.print)));
  }
  return beginnings;
}

std::optional<Change> note_share_beginnings(const metadata::Image& image, const LinkSpec& link,
                                            const base::GroupId& group,
                                            const ShareBeginnings& beginnings) {
  Ledger entries;
  for (const auto& [id, offset] : beginnings | std::views::take(kNotedSharePartitionsMax)) {
    entries[id].print = static_cast<AccessPrint>(offset.value());
  }
  const std::string page = page_value(entries);
  const std::string_view before = share_page_in(image, link, group);
  if (page == before) return std::nullopt;
  Change change = link.change();
  set(change, share_page_of(group),
      page.empty() ? std::nullopt : std::optional<std::string_view>(page));
  if (!before.empty()) return change;
  for (std::size_t count = 0; const auto& [name, other] : ledger_settings(image, link.name)) {
    if (name.starts_with(kSharePagePrefix) && ++count >= kNotedShareGroupsMax) {
      set(change, name, std::nullopt);
    }
  }
  return change;
}

}  // namespace moldau::links
