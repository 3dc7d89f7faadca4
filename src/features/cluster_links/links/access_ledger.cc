#include "links/access_ledger.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/base64.h"
#include "base/endian.h"
#include "config/lineage_settings.h"
#include "config/link_settings.h"
#include "links/link_spec.h"
#include "security/digest.h"

namespace moldau::links {
namespace {

constexpr std::size_t kLedgerEntryBytes = 17;
constexpr int kBitsBelowPage = 56;
constexpr std::size_t kPages = 256;
// A page of former copies is stored beside the notes of deleted topics, and within their limits.
// Its resource has the page's name and this suffix, which no topic can have. Its key is the
// source's cluster id (frozen).
constexpr std::string_view kFormerSuffix = " of a deleted link";
constexpr std::size_t kFormerEntriesInPageMax = 1'000;

std::uint64_t short_hash(std::string_view bytes) {
  const std::string hash = security::digest_of(security::Digest::kSha256, bytes);
  return std::max<std::uint64_t>(base::load_be<std::uint64_t>(base::as_bytes(hash).data()), 1);
}

std::string pages_of(metadata::AccessKind kind) {
  return std::string(wire::link_setting::kLedgerPrefix) + std::string(name_of(kind)) + ".";
}

std::string outdated_pages_of(metadata::AccessKind kind) {
  return std::string(wire::link_setting::kLedgerPrefix) + "old." + std::string(name_of(kind)) + ".";
}

Ledger entries_under(const config::Values& settings, std::string_view prefix) {
  Ledger ledger;
  for (const auto& [key, value] : settings) {
    if (key.starts_with(prefix)) ledger.merge(page_entries(value));
  }
  return ledger;
}

Ledger former_page(const metadata::Image& image, const std::string& page,
                   std::string_view cluster_id) {
  constexpr metadata::ResourceType kType{config::kDeletionResourceType};
  return page_entries(
      config::text_at(image.configs(kType, page + std::string(kFormerSuffix)), cluster_id));
}

}  // namespace

AccessId id_of(const metadata::AccessItem& item) { return short_hash(metadata::identity_of(item)); }

AccessSet AccessSet::of(const std::vector<metadata::AccessItem>& items) {
  AccessSet set;
  Ledger prints;
  for (const metadata::AccessItem& item : items) {
    std::string bytes = metadata::encode_item(item);
    const AccessId id = id_of(item);
    const AccessPrint print = short_hash(bytes);
    prints[id].print = print;
    set.items[id] = {.print = print, .bytes = std::move(bytes)};
  }
  set.digest = security::digest_of(security::Digest::kSha256, encode_ledger(prints));
  return set;
}

std::string encode_ledger(const Ledger& ledger) {
  std::string bytes;
  for (const auto& [id, entry] : ledger) {
    std::array<std::byte, kLedgerEntryBytes> one{};
    base::store_be(one.data(), id);
    base::store_be(one.data() + sizeof id, entry.print);
    one.back() = static_cast<std::byte>((2 * entry.turn) + (entry.copied ? 1 : 0));
    bytes += base::as_text(one);
  }
  return bytes;
}

Ledger decode_ledger(std::string_view bytes) {
  Ledger ledger;
  if (bytes.size() % kLedgerEntryBytes != 0) return ledger;
  for (; !bytes.empty(); bytes.remove_prefix(kLedgerEntryBytes)) {
    const std::byte* one = base::as_bytes(bytes).data();
    const auto last = static_cast<std::uint8_t>(bytes[kLedgerEntryBytes - 1]);
    ledger[base::load_be<AccessId>(one)] = {
        .print = base::load_be<AccessPrint>(one + sizeof(AccessId)),
        .copied = last % 2 == 1,
        .turn = static_cast<std::uint8_t>(last / 2)};
  }
  return ledger;
}

std::string ledger_page(metadata::AccessKind kind, AccessId id) {
  return pages_of(kind) + std::to_string(id >> kBitsBelowPage);
}

Ledger page_entries(std::string_view value) {
  return decode_ledger(base::from_base64(value).value_or(""));
}

std::string page_value(const Ledger& entries) { return base::to_base64(encode_ledger(entries)); }

config::Values ledger_settings(const metadata::Image& image, std::string_view link) {
  config::Values settings;
  for (const auto& [key, value] : stored_link(image, link)) {
    if (key.starts_with("ledger.cut")) continue;  // stored_cut.h
    if (key.starts_with(wire::link_setting::kLedgerPrefix)) settings.emplace(key, value);
  }
  return settings;
}

Ledger ledger_in(const config::Values& settings, metadata::AccessKind kind) {
  return entries_under(settings, pages_of(kind));
}

std::string mark_setting(metadata::AccessKind kind) {
  return std::string(wire::link_setting::kLedgerPrefix) + "mark." + std::string(name_of(kind));
}

std::string reach_setting(metadata::AccessKind kind) { return mark_setting(kind) + ".quorum"; }

Ledger outdated_in(const config::Values& settings, metadata::AccessKind kind) {
  return entries_under(settings, outdated_pages_of(kind));
}

config::Values outdated_pages(const config::Values& settings, metadata::AccessKind kind,
                              const Ledger& outdated) {
  const std::string prefix = outdated_pages_of(kind);
  std::map<std::string, Ledger> pages;
  for (const auto& [key, value] : settings) {
    if (key.starts_with(prefix)) pages.try_emplace(key);
  }
  for (const auto& [id, entry] : outdated) {
    pages[prefix + std::to_string(id >> kBitsBelowPage)].emplace(id, entry);
  }
  config::Values changed;
  for (const auto& [key, entries] : pages) {
    std::string value = page_value(entries);
    if (value != config::text_at(settings, key)) changed.emplace(key, std::move(value));
  }
  return changed;
}

Ledger taken_from(const metadata::Image& image, std::string_view cluster_id,
                  metadata::AccessKind kind) {
  Ledger taken;
  for (const LinkSpec& link : links_in(image)) {
    const config::Values& stored = stored_link(image, link.name);
    if (!link.copies(kind) || config::text_at(stored, kLedgerSourceSetting) != cluster_id) continue;
    for (const auto& [id, entry] : ledger_in(stored, kind)) {
      if (entry.copied) taken.emplace(id, entry);
    }
  }
  return taken;
}

std::vector<wire::ConfigRecord> notes_of_deleted_link(const metadata::Image& image,
                                                      std::string_view link) {
  const config::Values& stored = stored_link(image, link);
  const std::string source(config::text_at(stored, kLedgerSourceSetting));
  std::vector<wire::ConfigRecord> notes;
  for (const auto& [page, value] : stored) {
    const auto is_page_of = [&](metadata::AccessKind kind) {
      return page.starts_with(pages_of(kind));
    };
    if (source.empty() || std::ranges::none_of(kAccessKinds, is_page_of)) continue;
    Ledger entries = page_entries(value);
    std::erase_if(entries, [](const auto& one) { return one.second.print == kNoItem; });
    Ledger earlier = former_page(image, page, source);
    if (entries.size() + earlier.size() <= kFormerEntriesInPageMax) {
      for (const auto& [id, entry] : earlier) {
        if (!entries.contains(id) || !entries.at(id).copied) entries[id] = entry;
      }
    }
    if (entries.empty()) continue;
    notes.push_back({.resource_type = config::kDeletionResourceType,
                     .resource_name = page + std::string(kFormerSuffix),
                     .name = source,
                     .value = page_value(entries)});
  }
  return notes;
}

Ledger formerly_taken_from(const metadata::Image& image, std::string_view cluster_id,
                           metadata::AccessKind kind) {
  Ledger taken;
  for (std::size_t page = 0; page < kPages; ++page)
    taken.merge(former_page(image, pages_of(kind) + std::to_string(page), cluster_id));
  return taken;
}

}  // namespace moldau::links
