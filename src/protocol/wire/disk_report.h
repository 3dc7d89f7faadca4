// A tagged field of our own in BrokerRegistration and BrokerHeartbeat requests. With it the
// controller tells a disk that was wiped or restored from one that went through a crash. Kafka
// neither sends nor reads it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as is the content.
inline constexpr std::uint32_t kDiskReportTag = 19'830;

struct DiskReport {
  base::DirectoryId metadata_directory;
  // In a heartbeat, how far the metadata log is both committed and synced. In a registration, where
  // that log ended before the node fetched anything; kNoOffset if that proves nothing.
  base::Offset metadata_end = base::kNoOffset;
  std::vector<base::DirectoryId> rolled_back;  // wiped or restored, as the broker itself has found
};

[[nodiscard]] inline UnknownTag disk_report_tag(const DiskReport& report) {
  Writer out;
  out.uuid(report.metadata_directory.value());
  out.i64(report.metadata_end.value());
  for (const base::DirectoryId& directory : report.rolled_back) out.uuid(directory.value());
  return finish_tag(kDiskReportTag, out);
}

[[nodiscard]] inline std::optional<DiskReport> disk_report_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kDiskReportTag);
  if (content.size() < sizeof(base::Uuid) + sizeof(std::int64_t)) return std::nullopt;
  Reader in(content);
  DiskReport report{.metadata_directory = base::DirectoryId(in.uuid()),
                    .metadata_end = base::Offset(in.i64())};
  while (in.remaining() >= sizeof(base::Uuid)) report.rolled_back.emplace_back(in.uuid());
  return report;
}

}  // namespace moldau::wire
