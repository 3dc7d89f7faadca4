// What `moldau produce` does once its options are understood: sends lines, or whole files, as
// records of one topic, as fast as the cluster takes them or at a rate.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/producer.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/records/line_input.h"
#include "cmd/moldau/records/record_json.h"

namespace moldau::cmd {

struct ProducePlan {
  base::TopicName topic;
  std::vector<std::string> inputs;  // of lines; "-" is standard input
  std::vector<std::string> files;   // a record each; then there are no inputs
  LineOptions lines;
  bool json_lines = false;
  bool partitions_anew = false;  // not those that JSON lines name
  std::string key_separator;     // empty: lines are values
  bool empty_is_null = false;
  bool names_are_keys = false;  // of files
  std::optional<std::string> key;
  std::vector<record::NewHeader> headers;
  std::optional<base::PartitionIndex> partition;
  base::Timestamp timestamp = base::kNoTimestamp;  // that of sending
  double rate = 0;                                 // records a second; 0: no limit
  client::ProducerOptions producer;
  bool progress = false;
};

struct ProduceResult {
  Transferred sent;
  std::uint64_t delivered = 0;
  std::uint64_t failed = 0;
  base::Duration took{0};
};

class ProduceRun {
 public:
  ProduceRun(client::Cluster& cluster, ProducePlan plan);

  // The first failure; records that were taken before it are delivered all the same.
  rt::Task<client::ClientResult<void>> run();
  [[nodiscard]] const ProduceResult& result() const { return result_; }

 private:
  using Result = client::ClientResult<void>;

  rt::Task<Result> send_all();
  rt::Task<Result> send_lines(std::string path);
  rt::Task<Result> send_file(std::string path);
  rt::Task<Result> send(InputRecord record);
  [[nodiscard]] std::expected<InputRecord, std::string> record_of(std::string_view line);
  void check_separator(const LineInput& input, std::string_view line);
  void count(const InputRecord& record);
  void look_at_clock();
  rt::Task<> keep_rate();
  void show_progress();

  client::Cluster* cluster_;
  rt::Loop* loop_;
  ProducePlan plan_;
  JsonRecordReader json_;
  client::Producer producer_;
  ProgressLine progress_;
  base::Instant began_;
  base::Timestamp now_;  // asked once for many records: the clock costs more than all else
  ProduceResult result_;
  bool warned_of_separator_ = false;
};

}  // namespace moldau::cmd
