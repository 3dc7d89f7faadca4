// Consumer reads records of partitions that it was assigned, from wherever it was told to start. It
// keeps one Fetch per leader under way, ahead of what its user has taken, up to `buffer_bytes_max`
// (plus one answer). Batches come in offset order per partition; checksums are verified and batches
// unpacked when they are taken. Control batches are passed over. A partition whose leader moves is
// looked up anew; an offset that is gone is an error or a jump, as `out_of_range` says. So is a
// truncation of records that were fetched, and the jump then goes to where the log was cut.
// With `read_committed` so are the batches of aborted transactions, and a partition ends at its
// last stable offset. Groups: group_member.h. One loop. close() is awaited before
// destruction; the Cluster outlives it. Give it a Cluster of its own when a Producer works beside
// it: brokers answer a connection's requests in order, so a fetch that waits holds up what is
// behind it. Source: KIP-74, KIP-516, clients/.../consumer/internals/Fetcher.java.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "client/read_epochs.h"
#include "record/reader.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "wire/fetch_response.h"

namespace moldau::client {

enum class OutOfRange : std::uint8_t { kFail, kEarliest, kLatest };

struct ConsumerOptions {
  base::Duration wait_max = std::chrono::milliseconds(500);  // of one fetch
  std::int32_t bytes_min = 1;
  std::int32_t bytes_max = 50 << 20;  // of one answer
  // Of one partition in an answer. Nothing: 1 MiB, and more from a far broker.
  std::optional<std::int32_t> partition_bytes_max = std::nullopt;
  std::size_t buffer_bytes_max = std::size_t{64} << 20;
  std::size_t unpacked_bytes_max = record::kDecompressedBytesMax;
  OutOfRange out_of_range = OutOfRange::kFail;
  bool read_committed = false;
  // With read_committed, positions are also looked for behind open transactions, so read_until()
  // waits for those. Only a start at kLatest remains the last stable offset.
  bool awaits_transactions = false;
  // With it, even kFail goes on in a cluster that has taken the topic over and lacks records that
  // were read. It is told of them.
  std::function<void(const std::string&)> on_failover = nullptr;
};

// Where reading begins.
struct StartAt {
  enum class Kind : std::uint8_t { kEarliest, kLatest, kOffset, kTimestamp, kBeforeEnd };
  Kind kind = Kind::kEarliest;
  std::int64_t value = 0;  // offset, milliseconds since 1970, or how many records before the end
};

// One batch, being read. Records outside of the wanted range are left out.
class ConsumedBatch {
 public:
  // Records from `from` on and before `end`.
  struct Range {
    base::Offset from;
    base::Offset end;
  };
  ConsumedBatch(base::TopicPartition partition, record::BatchHeader header, Range range,
                record::RecordReader reader)
      : partition_(std::move(partition)),
        header_(header),
        range_(range),
        reader_(std::move(reader)) {}

  [[nodiscard]] const base::TopicPartition& partition() const [[clang::lifetimebound]] {
    return partition_;
  }
  [[nodiscard]] const record::BatchHeader& header() const [[clang::lifetimebound]] {
    return header_;
  }
  // Where reading goes on behind it.
  [[nodiscard]] base::Offset next_offset() const {
    return std::min(header_.next_offset(), range_.end);
  }
  // The next record; false at the end. Its views are valid until the next call.
  [[nodiscard]] ClientResult<bool> next(record::RecordView& record);

 private:
  base::TopicPartition partition_;
  record::BatchHeader header_;
  Range range_;
  record::RecordReader reader_;
};

class Consumer {
 public:
  Consumer(Cluster& cluster, ConsumerOptions options);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  // Adds partitions of a topic (all when the list is empty), each from its start.
  rt::Task<ClientResult<void>> assign(base::TopicName topic,
                                      std::vector<base::PartitionIndex> partitions, StartAt start);
  // Adds a partition whose offsets the caller knows: nothing is asked. Without `end` it is read on
  // and on, and counts as having reached its end.
  void read_range(const base::TopicPartition& partition, base::Offset from,
                  std::optional<base::Offset> end);
  // Ends the reading of all assigned partitions there: nothing from these offsets on is given or
  // asked for.
  rt::Task<ClientResult<void>> read_until(StartAt end);
  // Ends the reading of this partition at its position.
  void read_no_further(const base::TopicPartition& partition);
  // The next batch, or nothing when none came until the instant. A failure concerns one partition
  // and ends only that one.
  rt::Task<ClientResult<std::optional<ConsumedBatch>>> poll(base::Instant until);

  // The offset after the last batch that poll() gave or passed over.
  [[nodiscard]] std::optional<base::Offset> position(const base::TopicPartition& partition) const;
  // Whether every partition was read up to the end that it had when it was assigned, or to where
  // read_until() said.
  [[nodiscard]] bool reached_ends() const;
  [[nodiscard]] bool reached_end(const base::TopicPartition& partition) const;
  // How many offsets are left to there.
  [[nodiscard]] std::int64_t remaining() const;
  // Whether every partition was read up to the newest end that the broker told.
  [[nodiscard]] bool caught_up() const;
  // A partition that was read up to the newest end that the broker told, and whose own end lies
  // beyond that.
  [[nodiscard]] std::optional<base::TopicPartition> held_back() const;
  [[nodiscard]] std::vector<base::TopicPartition> assignment() const;

  rt::Task<> close();

 private:
  struct Partition {
    base::TopicId topic_id;
    base::Offset fetch_from;      // next offset to ask for
    base::Offset position;        // next offset to give
    base::Offset end;             // when assigned, or by read_until()
    bool ends_there = false;      // by read_until()
    base::Offset high_watermark;  // as last told; with read_committed the last stable offset
    std::string cluster_id;       // that has told the topic's id
    base::LeaderEpoch asked_epoch = base::kNoLeaderEpoch;    // of the leader in the last fetch
    base::LeaderEpoch fetched_epoch = base::kNoLeaderEpoch;  // in which fetch_from was last valid
    ReadEpochs read_epochs{};
    bool has_fetched = false;  // records
    std::optional<Backoff> backoff;
    base::Instant not_before{};
    bool turned = false;  // to a mirror or a restored topic
    bool fetching = false;
    bool failed = false;
  };
  static constexpr base::Offset kNoEnd{std::numeric_limits<std::int64_t>::max()};
  [[nodiscard]] static base::Offset limit_of(const Partition& partition) {
    return partition.ends_there ? partition.end : kNoEnd;
  }
  using Partitions = std::map<base::TopicPartition, Partition>;
  struct Buffered {
    base::TopicPartition partition;
    base::SharedBytes records;  // whole batches, the last one possibly cut
    std::size_t at = 0;
    base::Offset from;
    std::optional<ClientError> error;
    // Of aborted transactions: those that have not begun before `at`, the earliest one last, and
    // the producers of those that have, up to their markers.
    std::vector<wire::FetchResponseAbortedTransaction> aborted;
    std::set<base::ProducerId> aborting;

    // Called for each batch, in order. Verifies its checksum.
    [[nodiscard]] record::Result<bool> is_aborted(const record::BatchView& batch);
  };
  using Wanted = std::vector<base::TopicPartition>;

  // `stable` overrules ConsumerOptions::awaits_transactions.
  rt::Task<ClientResult<base::Offset>> offset_at(base::TopicPartition partition,
                                                 base::Timestamp timestamp, bool stable = false);
  rt::Task<ClientResult<base::Offset>> resolve(base::TopicPartition partition, StartAt start,
                                               base::Offset end);
  void start_fetches();
  [[nodiscard]] base::Instant next_retry() const;
  rt::Task<> fetch(base::BrokerId leader, Wanted wanted);
  rt::Task<ClientResult<wire::FetchResponse>> ask(base::BrokerId leader, const Wanted& wanted);
  void take(const wire::FetchResponse& answer, const Wanted& wanted);
  void take_partition(const base::TopicPartition& id, Partition& partition,
                      const wire::FetchResponse::PartitionData& said);
  void take_truncation(const base::TopicPartition& id, Partition& partition, base::Offset end);
  void take_error(const base::TopicPartition& id, Partition& partition, wire::ErrorCode code);
  void fail_partition(const base::TopicPartition& id, ClientError error);
  void postpone(const base::TopicPartition& id, Partition& partition);
  rt::Task<> refresh_topic(base::TopicName topic);
  rt::Task<> reset(base::TopicPartition id, StartAt start);
  ClientResult<std::optional<ConsumedBatch>> next_batch();
  void changed();

  rt::Loop* loop_;
  Cluster* cluster_;
  ConsumerOptions options_;
  record::CodecContexts contexts_;
  Partitions partitions_;
  std::map<base::BrokerId, bool> busy_;  // a fetch is under way
  std::map<base::TopicName, bool> refreshing_;
  std::deque<Buffered> buffered_;
  std::size_t buffered_bytes_ = 0;
  rt::Signal sleeping_{*loop_};
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::client
