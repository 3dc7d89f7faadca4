#include "controller/disk_progress.h"

#include "wire/quorum_tags.h"

namespace moldau::controller {

void DiskProgress::note(base::BrokerId broker, const wire::DiskReport& report) {
  wire::DiskReport& known = reports_[broker];
  if (known.metadata_directory != report.metadata_directory ||
      known.metadata_end < report.metadata_end) {
    known = {.metadata_directory = report.metadata_directory, .metadata_end = report.metadata_end};
  }
}

void DiskProgress::replay(const wire::NoOpRecord& record, const metadata::Image& image) {
  if (const auto body = wire::disk_progress_body_in(record.unknown_tags)) {
    for (const auto& [broker, directory, end] : body->brokers) {
      note(broker, {.metadata_directory = directory, .metadata_end = end});
    }
  }
  std::erase_if(reports_, [&](const auto& entry) { return image.broker(entry.first) == nullptr; });
}

void DiskProgress::write_to(wire::NoOpRecord& record) const {
  if (reports_.empty()) return;
  wire::DiskProgressBody body;
  for (const auto& [broker, report] : reports_) {
    body.brokers.push_back({.broker = broker,
                            .metadata_directory = report.metadata_directory,
                            .metadata_end = report.metadata_end});
  }
  record.unknown_tags.push_back(wire::disk_progress_body_tag(body));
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
