// What a backup holds of a cluster, and the bytes of its object: "MLDB", i16 version, u32 CRC-32C
// of the rest, and in version 1 a wire::TierBackup, in version 2 a LargeBackup. No clock, no store;
// any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/era.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "wire/frame.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

using Settings = std::vector<wire::TierBackup::Setting>;

// A backup remembers so many deleted topics, whose markers may not have reached the store.
inline constexpr std::size_t kDeletedTopicsMax = 10'000;

// The resource whose settings give each delegation token's expiry, by a digest of its id (frozen).
inline constexpr std::int8_t kTokensResourceType = 0;
[[nodiscard]] std::string token_digest(std::string_view id);

// metadata::tier_switches() of the topics that have any.
[[nodiscard]] std::map<base::TopicId, std::int64_t> tier_switches_in(
    const wire::TierBackup& backup);
[[nodiscard]] std::optional<config::Era> era_in(const wire::TierBackup& backup);
// Whether its cluster had deletions on hold.
[[nodiscard]] bool was_held(const wire::TierBackup& backup);

// Without the groups, and without what says when and by whom. `layers` are the broker's.
[[nodiscard]] wire::TierBackup backup_of(const metadata::Image& image, const config::Layers& layers,
                                         const wire::TierBackup* previous);

// Puts these in front of the backup's deleted topics, unless it has them.
void add_deleted_topics(wire::TierBackup& backup, std::vector<base::TopicId> deleted);

// Whether a cluster with this image, at this offset, is the one that wrote the backup. One that was
// formatted again with the same id is not, nor is one that went back to older metadata.
[[nodiscard]] bool continues(const wire::TierBackup& backup, const metadata::Image& image,
                             base::Offset offset);

// The settings that decide which records a topic takes and deletes, with the defaults filled in.
[[nodiscard]] config::Values settings_in_force(const config::Layers& layers,
                                               const config::Values& topic);
[[nodiscard]] config::Values values_of(const Settings& settings);

[[nodiscard]] base::SharedBytes framed(const base::ByteChain& body);
// The error is a clause.
[[nodiscard]] std::expected<base::SharedBytes, std::string> unframed(
    const base::SharedBytes& object);

// Stands for a backup that is too large for a conditional write. That is an object of its own, in
// version 1.
struct LargeBackup {
  std::uint64_t nonce = 0;  // in its key
  std::uint64_t bytes = 0;
};
inline constexpr std::size_t kBackupBytesMax = std::size_t{1} << 30;

[[nodiscard]] base::SharedBytes framed(const LargeBackup& large);
[[nodiscard]] bool stands_for_large_backup(const base::SharedBytes& object);
// The error is a clause.
[[nodiscard]] std::expected<LargeBackup, std::string> large_backup_in(
    const base::SharedBytes& object);

// Decoded messages take some times the bytes of their encoding.
inline constexpr std::size_t kDecodedBackupBytesMax = std::size_t{1} << 30;

template <class Message>
[[nodiscard]] std::expected<Message, std::string> message_in(base::SharedBytes body) {
  wire::Reader in(std::move(body), kDecodedBackupBytesMax);
  Message message;
  if (!decode(message, 0, in) || !in.done()) return std::unexpected("its content is malformed");
  return message;
}

template <class Message>
[[nodiscard]] std::expected<Message, std::string> from_object(const base::SharedBytes& object) {
  return message_in<Message>(TRY(unframed(object)));
}

template <class Message>
[[nodiscard]] std::expected<base::SharedBytes, std::string> to_object(const Message& message) {
  const auto body = wire::encoded(message, 0);
  if (!body) return std::unexpected("a name or a value in it is too long");
  return framed(*body);
}

}  // namespace moldau::backup
