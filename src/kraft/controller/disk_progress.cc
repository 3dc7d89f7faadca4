#include "controller/disk_progress.h"

namespace moldau::controller {
namespace {

// Frozen, as is the content.
constexpr std::uint32_t kDiskProgressTag = 19'831;
constexpr std::size_t kDiskProgressEntryBytes = 28;

}  // namespace

void DiskProgress::note(base::BrokerId broker, const wire::DiskReport& report) {
  wire::DiskReport& known = reports_[broker];
  if (known.metadata_directory != report.metadata_directory ||
      known.metadata_end < report.metadata_end) {
    known = {.metadata_directory = report.metadata_directory, .metadata_end = report.metadata_end};
  }
}

void DiskProgress::replay(const wire::NoOpRecord& record, const metadata::Image& image) {
  const base::SharedBytes content = wire::tag_content(record.unknown_tags, kDiskProgressTag);
  wire::Reader in(content);
  while (in.remaining() >= kDiskProgressEntryBytes) {
    const base::BrokerId broker(in.i32());
    note(broker, {.metadata_directory = base::DirectoryId(in.uuid()),
                  .metadata_end = base::Offset(in.i64())});
  }
  std::erase_if(reports_, [&](const auto& entry) { return image.broker(entry.first) == nullptr; });
}

void DiskProgress::write_to(wire::NoOpRecord& record) const {
  if (reports_.empty()) return;
  wire::Writer out;
  for (const auto& [broker, report] : reports_) {
    out.i32(broker.value());
    out.uuid(report.metadata_directory.value());
    out.i64(report.metadata_end.value());
  }
  record.unknown_tags.push_back(wire::finish_tag(kDiskProgressTag, out));
}

std::vector<base::DirectoryId> DiskProgress::rolled_back(
    const wire::BrokerRegistrationRequest& request) const {
  const auto report = wire::disk_report_in(request.unknown_tags);
  if (!report) return {};
  const auto known = reports_.find(request.broker_id);
  const bool behind = known != reports_.end() && report->metadata_end != base::kNoOffset &&
                      known->second.metadata_directory == report->metadata_directory &&
                      report->metadata_end < known->second.metadata_end;
  // Nothing shows whether the other disks were restored with that of the metadata log.
  return behind ? request.log_dirs : report->rolled_back;
}

}  // namespace moldau::controller
