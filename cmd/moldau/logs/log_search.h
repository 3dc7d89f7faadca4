// LogSearch prints the lines of a topic that fit a query, by their time. It reads all partitions
// side by side, always on in the one that is furthest behind, and sorts within a bounded memory.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "client/consumer.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/logs/log_lines.h"
#include "cmd/moldau/records/output_stream.h"

namespace moldau::cmd {

struct LogSearchPlan {
  base::TopicName topic;
  client::StartAt from;
  bool follow = false;
  bool progress = false;
  LogQuery query;
};

class LogSearch {
 public:
  LogSearch(client::Cluster& cluster, const LogSearchPlan& plan, rt::StopToken interrupted);

  // Closes the cluster.
  [[nodiscard]] rt::Task<client::ClientResult<void>> run();
  [[nodiscard]] const OutputStream& output() const { return out_; }

 private:
  using Result = client::ClientResult<void>;
  // Of one partition.
  struct Cursor {
    Cursor(client::Cluster& cluster, const client::ConsumerOptions& options,
           base::TopicPartition of)
        : partition(std::move(of)), consumer(cluster, options) {}
    base::TopicPartition partition;
    client::Consumer consumer;
    base::Timestamp reached{0};
  };

  [[nodiscard]] bool enough() const { return interrupted_.stop_requested() || out_.closed(); }
  rt::Task<Result> open_cursors();
  rt::Task<Result> read_stored();
  rt::Task<Result> follow(client::Consumer* consumer);
  [[nodiscard]] Result take(client::ConsumedBatch& batch);
  void show_progress();
  void warn();

  client::Cluster* cluster_;
  LogSearchPlan plan_;
  rt::StopToken interrupted_;
  LogMatcher matcher_;
  LogSorter sorter_;
  std::deque<Cursor> cursors_;
  Transferred read_;
  bool told_of_schema_ = false;
  OutputStream out_;
  ProgressLine progress_;
};

}  // namespace moldau::cmd
