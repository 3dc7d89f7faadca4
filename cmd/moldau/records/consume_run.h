// What `moldau consume` does once its options are understood: reads topics, or its share of them as
// a member of a group, and prints the records that pass the filter.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/group_member.h"
#include "client/share_consumer.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/records/output_stream.h"
#include "cmd/moldau/records/record_decoding.h"
#include "cmd/moldau/records/record_filter.h"
#include "cmd/moldau/records/record_format.h"
#include "rt/stop.h"

namespace moldau::cmd {

struct ConsumePlan {
  std::vector<base::TopicName> topics;
  std::vector<base::PartitionIndex> partitions;  // of each topic; empty: all
  std::string group;                             // empty: outside of any
  std::string share_group;                       // in place of that
  client::StartAt from;                          // of a group: in a topic that is new to it
  std::optional<client::StartAt> until;
  std::optional<std::uint64_t> count;
  bool read_committed = true;
  bool awaits_transactions = true;  // otherwise a partition ends at its first open one
  bool warn_of_open = false;        // for lines that may be a topic's copy, which that cuts short
  RecordFilter filter;
  std::optional<RecordFormat> format;  // nothing: JSON
  RecordDecoding* decoding = nullptr;  // null: bytes are printed as they are
  // What is neither printed nor compared is not decoded.
  bool uses_keys = true;
  bool uses_values = true;
  bool hint = false;  // once, on standard error, at bytes that name a schema
  bool progress = false;
  bool say_waiting = false;  // once, on standard error, when no record comes at first
};

class ConsumeRun {
 public:
  // Ends well when `interrupted` stops.
  ConsumeRun(client::Cluster& cluster, ConsumePlan plan, rt::StopToken interrupted);

  rt::Task<client::ClientResult<void>> run();
  // False when the output could not be written.
  [[nodiscard]] const OutputStream& output() const { return out_; }

 private:
  using Result = client::ClientResult<void>;
  static constexpr std::size_t kFlushBytes = std::size_t{256} << 10;

  rt::Task<Result> check_plan();
  rt::Task<Result> read_topics();
  void warn_if_cut_short(const client::Consumer& consumer, const client::Consumer& at_ends);
  rt::Task<Result> read_as_member();
  rt::Task<Result> find_known_topics();
  rt::Task<Result> read_assigned(client::GroupMember& member);
  rt::Task<Result> assign_committed(client::GroupMember& member, client::Consumer& consumer);
  [[nodiscard]] client::StartAt start_of(const client::GroupOffset& committed,
                                         std::optional<client::OffsetRange> kept);
  void pass_markers(const client::Consumer& consumer);
  rt::Task<Result> commit(client::GroupMember& member);
  rt::Task<Result> commit_last(client::GroupMember& member);

  rt::Task<Result> read_shared();
  rt::Task<Result> follow_share(client::ShareConsumer* consumer);
  rt::Task<Result> print_acquired(client::ShareConsumer* consumer);
  rt::Task<Result> append_acquired(client::ShareConsumer* consumer,
                                   std::vector<client::RecordLock>* locks);
  void note_unconfirmed(client::ShareConsumer& consumer);
  rt::Task<Result> find_share_ends();
  rt::Task<client::ClientResult<bool>> reached_share_ends(std::uint64_t empty_fetches);

  [[nodiscard]] bool over(const client::Consumer& consumer) const;
  [[nodiscard]] bool enough() const;
  // Prints the next batch, waiting a little when there is none.
  rt::Task<Result> step(client::Consumer& consumer);
  rt::Task<Result> set_end(client::Consumer& consumer);
  rt::Task<Result> print(client::ConsumedBatch* batch);
  void count_read(const record::RecordView& record);
  // False when it is not done without the registry.
  [[nodiscard]] bool try_decode(const base::TopicPartition& partition, RecordPart part,
                                record::RecordView& record) const;
  rt::Task<Result> decode(const base::TopicPartition* partition, RecordPart part,
                          record::RecordView* record);
  void append(const base::TopicPartition& partition, const record::RecordView& record);
  void say_waiting();
  void say_held_back(const client::Consumer& consumer);
  void show_progress(const client::Consumer& consumer);

  client::Cluster* cluster_;
  ConsumePlan plan_;
  rt::StopToken interrupted_;
  OutputStream out_;
  ProgressLine progress_;
  bool end_known_ = false;
  Transferred read_;
  std::uint64_t printed_ = 0;
  base::Instant held_back_notice_at_ = base::kNever;
  std::set<base::TopicName> known_topics_;  // in which the group had offsets before it was joined
  std::map<base::TopicPartition, base::Offset> positions_;  // of a member: not committed yet
  // The consumer's positions as pass_markers() saw them. None for a batch that is partly printed.
  std::map<base::TopicPartition, base::Offset> passed_;
  std::map<base::TopicPartition, base::Offset> share_ends_;  // of those that have records
  std::uint64_t unconfirmed_ = 0;
  std::string unconfirmed_why_;
};

}  // namespace moldau::cmd
