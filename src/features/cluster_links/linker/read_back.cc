#include "linker/read_back.h"

#include <algorithm>
#include <chrono>

namespace moldau::linker {
namespace {

constexpr std::size_t kReadBackBytes = std::size_t{1} << 20;
// From the beginning of the look. What takes longer is reported as not read.
constexpr base::Duration kReadBackTimeMax = std::chrono::seconds(3);
// So many reads are made in any case: what is claimed of small topics does not depend on the load.
constexpr std::int64_t kReadBackReadsMin = 32;
// Longer than any look.
constexpr base::Duration kReadBackKept = std::chrono::minutes(1);

}  // namespace

void ReadBack::check(links::PartitionReport& report, base::Instant since, rt::Scope& scope) {
  const base::TopicIdPartition id{.topic_id = report.topic_id, .partition = report.partition};
  const base::Instant now = replicas_->loop().now();
  report.checking = waiting_.contains(id);
  if (report.checking) return;
  if (const auto done = done_.find(id); done != done_.end() && done->second.began >= since) {
    report.read_back = done->second.whole;
    return;
  }
  if (now - deadline_ > kReadBackKept) done_.clear();
  report.checking = true;
  deadline_ = std::max(deadline_, since + kReadBackTimeMax);
  const bool runs = !waiting_.empty();
  waiting_.insert(id);
  if (runs) return;
  sure_reads_ = kReadBackReadsMin;
  scope.spawn(run(&scope));
}

rt::Task<> ReadBack::run(const rt::Scope* scope) {
  while (!waiting_.empty()) {
    const base::TopicIdPartition id = *waiting_.begin();
    const base::Instant began = replicas_->loop().now();
    const bool whole = co_await read(id, scope);
    done_[id] = {.began = began, .whole = whole};
    waiting_.erase(id);
  }
}

rt::Task<bool> ReadBack::read(base::TopicIdPartition id, const rt::Scope* scope) {
  base::Offset from(0);
  for (base::Offset end(INT64_MAX);;) {
    broker::Partition* partition = replicas_->partitions().find_awake(id);
    if (partition == nullptr || !partition->is_leader() || scope->stop_requested()) co_return false;
    storage::Log* log = partition->log();
    end = std::min(end, log->high_watermark());
    from = std::max(from, log->local_log_start_offset());
    if (from >= end) co_return log->local_log_start_offset() <= log->log_start_offset();
    if (--sure_reads_ < 0 && replicas_->loop().now() >= deadline_) co_return false;
    const broker::Partition::Use use(*partition);
    const auto part = co_await log->read(
        {.from = from, .upto = end, .bytes_max = kReadBackBytes, .from_files = true});
    if (!part) co_return false;
    // Without progress, compaction has taken the rest.
    from = part->next_offset > from ? part->next_offset : end;
  }
}

}  // namespace moldau::linker
