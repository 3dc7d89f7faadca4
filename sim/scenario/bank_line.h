// BankLine sends single requests of transactional producers and read_committed consumers, each to
// the broker that was last known to serve it. It repeats nothing and keeps no state of a producer,
// so that a scenario decides what is sent twice, late or never. It filters aborted records as the
// Java consumer does, apart from our client module. One loop; close() before destruction.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "client/cluster.h"
#include "record/compression.h"
#include "sim/scenario/bank_ledger.h"
#include "sim_runtime/simulation.h"
#include "txn/transaction.h"
#include "wire/error_code.h"
#include "wire/fetch_response.h"

namespace moldau::sim {

inline constexpr std::string_view kAccountsTopic = "accounts";

struct BankRequest {
  enum class Kind : std::uint8_t {
    kInit,
    kAddAccount,
    kPost,
    kAddOffsets,
    kOffset,
    kCommit,
    kAbort
  };

  Kind kind = Kind::kInit;
  std::string teller;        // its transactional id, and its group
  std::int16_t version = 2;  // of the transaction protocol
  txn::Producer producer;
  base::Milliseconds32 timeout{0};
  base::PartitionIndex account{0};
  base::Sequence sequence{0};
  record::Codec codec = record::Codec::kNone;
  std::string value;
  base::Offset offset{0};
};

struct BankResponse {
  wire::ErrorCode error = wire::ErrorCode::kNetworkException;  // that one: no response has come
  txn::Producer producer;  // of kInit, and of an end in version 2
};

// What one fetch of an account has brought.
struct Statement {
  std::vector<Posting> postings;
  base::Offset next;
  base::Offset last_stable;
  base::Offset high_watermark;
  base::LeaderEpoch last_epoch = base::kNoLeaderEpoch;  // of the batch before `next`
};

// Nothing when a batch cannot be read.
[[nodiscard]] std::optional<Statement> statement_of(wire::FetchResponse::PartitionData data,
                                                    base::Offset from,
                                                    record::CodecContexts& codecs);

class BankLine {
 public:
  template <class T>
  using Or = std::expected<T, wire::ErrorCode>;

  BankLine(rt::Loop& loop, const Simulation& world, std::string name);

  [[nodiscard]] client::Cluster& cluster() { return cluster_; }
  rt::Task<BankResponse> send(BankRequest request);
  rt::Task<Or<Statement>> fetch(base::PartitionIndex account, base::Offset from,
                                std::int32_t bytes_max);
  // With require_stable; -1 for none.
  rt::Task<Or<std::int64_t>> offset_of(std::string group);
  // As an operator does. Yields how many were open.
  rt::Task<Or<std::size_t>> abort_open(base::PartitionIndex account);
  rt::Task<> close() { co_await cluster_.close(); }

 private:
  using Key = std::pair<std::int8_t, std::string>;  // of FindCoordinator

  rt::Task<Or<base::BrokerId>> coordinator(Key key);
  rt::Task<Or<base::BrokerId>> leader(base::PartitionIndex account);
  rt::Task<BankResponse> send_to(base::BrokerId broker, const BankRequest* request);
  rt::Task<BankResponse> post(base::BrokerId broker, const BankRequest* request);
  rt::Task<BankResponse> commit_offset(base::BrokerId broker, const BankRequest* request);
  // The next request looks for its broker anew.
  std::unexpected<wire::ErrorCode> failed(wire::ErrorCode error);

  client::Cluster cluster_;
  base::TopicName topic_{std::string(kAccountsTopic)};
  record::CodecContexts codecs_;
  std::map<Key, base::BrokerId> coordinators_;
};

}  // namespace moldau::sim
