// Builds and encodes a backup of the cluster's metadata. Its object has "MLDB", an i16 version, a
// u32 CRC-32C of the rest, and then a wire::TierBackup in version 1 or a LargeBackup in version 2.
// It uses neither clock nor store; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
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

// The most deleted topics that a backup lists. It lists them because the objects that record their
// deletion may not have reached the store.
inline constexpr std::size_t kDeletedTopicsMax = 10'000;

// Returns, for each of the backup's topics whose tiered storage was ever turned off, the counter
// that rises when that happens (metadata::tier_switches()).
[[nodiscard]] std::map<base::TopicId, std::int64_t> tier_switches_in(
    const wire::TierBackup& backup);
[[nodiscard]] std::optional<config::Era> era_in(const wire::TierBackup& backup);
// Returns whether the cluster that wrote the backup had suspended its deletions in the store,
// because it might have been started from copies of another cluster's disks.
[[nodiscard]] bool was_held(const wire::TierBackup& backup);

// Builds a backup of the metadata image. It lacks the groups, and the fields that say when and by
// whom it was written. `layers` is the broker's configuration.
[[nodiscard]] wire::TierBackup backup_of(const metadata::Image& image, const config::Layers& layers,
                                         const wire::TierBackup* previous);

// Puts these ids at the front of the backup's deleted topics, unless it already lists them.
void add_deleted_topics(wire::TierBackup& backup, std::vector<base::TopicId> deleted);

// Returns whether a cluster with this metadata image, at this metadata offset, is the one that
// wrote the backup. A cluster that was formatted again with the same id is not, nor is one that was
// rolled back to older metadata.
[[nodiscard]] bool continues(const wire::TierBackup& backup, const metadata::Image& image,
                             base::Offset offset);

// Returns the settings that decide which records a topic accepts and deletes, with the defaults
// filled in.
[[nodiscard]] config::Values settings_in_force(const config::Layers& layers,
                                               const config::Values& topic);
[[nodiscard]] config::Values values_of(const Settings& settings);

[[nodiscard]] base::SharedBytes framed(const base::ByteChain& body);
// Checks the magic, version and checksum, and returns the body. The error is a clause for use in a
// longer message.
[[nodiscard]] std::expected<base::SharedBytes, std::string> unframed(
    const base::SharedBytes& object);

// Points to a backup that is too large for a conditional write. That backup is an object of its
// own, in version 1.
struct LargeBackup {
  // The random number in the key of the large object.
  std::uint64_t nonce = 0;
  std::uint64_t bytes = 0;
};
inline constexpr std::size_t kBackupBytesMax = std::size_t{1} << 30;

[[nodiscard]] base::SharedBytes framed(const LargeBackup& large);
[[nodiscard]] bool stands_for_large_backup(const base::SharedBytes& object);
// Decodes a pointer to a large backup. The error is a clause for use in a longer message.
[[nodiscard]] std::expected<LargeBackup, std::string> large_backup_in(
    const base::SharedBytes& object);

// The memory limit for decoding a backup. A decoded message takes several times the bytes of its
// encoding.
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
