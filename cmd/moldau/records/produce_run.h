// What `moldau produce` does once its options are understood: sends lines, rows of CSV or whole
// files as records of one topic, as fast as the cluster takes them or at a rate.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/transactional_producer.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/records/csv_likeness.h"
#include "cmd/moldau/records/csv_reader.h"
#include "cmd/moldau/records/decoded_lines.h"
#include "cmd/moldau/records/failed_records.h"
#include "cmd/moldau/records/line_input.h"
#include "cmd/moldau/records/record_json.h"
#include "cmd/moldau/records/schema_encoding.h"
#include "schema_client/target.h"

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
  std::optional<std::string> key_column;  // of CSV
  csv::Dialect dialect = csv::Dialect::kUnknown;
  std::vector<record::NewHeader> headers;
  std::optional<SchemaEncoding> key_encoding;
  std::optional<SchemaEncoding> value_encoding;
  schema_client::Registry* registry = nullptr;  // of those two
  std::optional<base::PartitionIndex> partition;
  base::Timestamp timestamp = base::kNoTimestamp;  // that of sending
  double rate = 0;                                 // records a second; 0: no limit
  client::ProducerOptions producer;
  bool fits_batches = false;  // to the topic's max.message.bytes
  std::optional<client::TransactionOptions> transaction;
  std::uint64_t commit_every = 0;  // records; 0: all are one transaction
  bool progress = false;
};

struct ProduceResult {
  Transferred sent;
  std::uint64_t delivered = 0;  // with a transactional id: committed
  std::uint64_t failed = 0;     // with the record at which the run has stopped
  base::Duration took{0};
};

class ProduceRun {
 public:
  ProduceRun(client::Cluster& cluster, ProducePlan plan);

  // Returns the last failure, and prints those before it. The run stops at a record that it cannot
  // send, and continues after one that the broker refuses, unless it writes transactions. Records
  // that were taken before a stop are delivered all the same, unless their transaction is open.
  rt::Task<client::ClientResult<void>> run();
  [[nodiscard]] const ProduceResult& result() const { return result_; }

 private:
  using Result = client::ClientResult<void>;

  // The keys or the values, if they are encoded.
  struct EncodedPart {
    bool is_key = false;
    SchemaEncoding* encoding = nullptr;
    DecodedLines lines;
    std::string bytes;                // of the last record
    std::optional<bool> was_decoded;  // in the saved lines so far

    [[nodiscard]] const std::optional<DecodedFrom>& from(const InputRecord& record) const {
      return is_key ? record.key_from : record.value_from;
    }
  };

  rt::Task<Result> check_inputs();
  rt::Task<Result> open_producer();
  [[nodiscard]] LineOptions file_options() const;
  [[nodiscard]] std::unexpected<client::ClientError> stop_at_input(std::string message);
  [[nodiscard]] std::string how_to_resume() const;
  void take(const client::Delivery& delivery);
  [[nodiscard]] Result with_failures(Result sent);
  [[nodiscard]] std::unexpected<client::ClientError> stop_at_record(std::string message);
  rt::Task<Result> send_all();
  rt::Task<Result> send_lines(std::string path);
  rt::Task<Result> send_csv(std::string path);
  rt::Task<Result> send_rows(csv::Reader* reader);
  rt::Task<Result> send_file(std::string path);
  [[nodiscard]] bool try_send(const InputRecord& record, std::uint64_t line);
  rt::Task<Result> send(InputRecord record, std::uint64_t line);
  rt::Task<Result> commit();
  rt::Task<Result> end_transactions(Result sent);
  [[nodiscard]] std::expected<InputRecord, std::string> record_of(std::string_view line);
  rt::Task<Result> fetch_schemas(const InputRecord* record);
  [[nodiscard]] std::expected<void, std::string> encode(InputRecord& input);
  [[nodiscard]] std::expected<void, std::string> encode(EncodedPart& part, InputRecord& input);
  void check_line(const LineInput& input, std::string_view line, csv::Likeness& likeness);
  [[nodiscard]] std::vector<std::string> target_warnings(const InputRecord& input);
  void warn(const std::string& place, const std::string& text);
  void count(const InputRecord& record, client::DeliveryTag tag);
  void look_at_clock();
  rt::Task<> keep_rate();
  void show_progress();

  client::Cluster* cluster_;
  rt::Loop* loop_;
  ProducePlan plan_;
  JsonRecordReader json_;
  std::vector<EncodedPart> encoded_;
  schema_client::Target target_;
  schema_client::TargetWarnings warnings_;
  std::vector<record::NewHeader> headers_;  // of the record that was encoded last
  // One of the two.
  std::unique_ptr<client::Producer> producer_;
  std::unique_ptr<client::TransactionalProducer> transactional_;
  FailedRecords places_;
  std::vector<client::ClientError> failures_;  // of the first batches that have failed
  std::uint64_t failed_batches_ = 0;
  base::Instant transaction_began_;
  ProgressLine progress_;
  base::Instant began_;
  base::Timestamp now_;    // asked once for many records: the clock costs more than all else
  base::Timestamp stamp_;  // of records without their own
  ProduceResult result_;
  client::DeliveryTag last_sent_ = 0;
  client::DeliveryTag last_committed_ = 0;
  bool input_failed_ = false;
  bool warned_of_separator_ = false;
  bool warned_of_csv_ = false;
};

}  // namespace moldau::cmd
