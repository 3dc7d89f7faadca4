// TxnAdmin: ListTransactions, DescribeTransactions, DescribeProducers and WriteTxnMarkers.
#include "client/txn_admin.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "client/attempts.h"
#include "client/internal/coordinator_link.h"
#include "client/internal/refusal.h"
#include "client/list_offsets.h"
#include "wire/describe_producers_request.h"
#include "wire/describe_producers_response.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/list_transactions_request.h"
#include "wire/list_transactions_response.h"
#include "wire/topic_entry.h"
#include "wire/write_txn_markers_request.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::client {
namespace {

using PartitionEnds = std::map<base::TopicPartition, base::Offset>;

// In one DescribeTransactions request.
constexpr std::size_t kDescribedIdsMax = 1000;

ClientResult<TxnDescription> txn_description(
    const wire::DescribeTransactionsResponseTransactionState& said, base::BrokerId coordinator) {
  if (said.error_code != wire::ErrorCode::kNone) {
    return std::unexpected(
        internal::refusal("transactional id " + said.transactional_id.value(), said.error_code));
  }
  TxnDescription txn{.id = said.transactional_id,
                     .state = said.transaction_state,
                     .coordinator = coordinator,
                     .producer_id = said.producer_id,
                     .producer_epoch = said.producer_epoch,
                     .timeout = said.transaction_timeout_ms};
  const bool open = txn.state == "Ongoing" || txn.state.starts_with("Prepare");
  if (open && said.transaction_start_time_ms >= base::Timestamp(0)) {
    txn.open_since = said.transaction_start_time_ms;
  }
  for (const auto& topic : said.topics) {
    for (const base::PartitionIndex index : topic.partitions) {
      txn.partitions.push_back({.topic = topic.topic, .partition = index});
    }
  }
  std::ranges::sort(txn.partitions);
  return txn;
}

// The high watermarks, or the last stable offsets, of the partitions of one leader.
rt::Task<ClientResult<PartitionEnds>> ends_at_leader(Cluster* cluster, base::BrokerId leader,
                                                     const PartitionEnds* partitions, bool stable,
                                                     OpenTransactions* open) {
  OffsetQueries queries;
  for (const auto& [id, end] : *partitions) {
    queries.push_back({.partition = id, .timestamp = wire::kLatestTimestamp});
  }
  const auto listed = CO_TRY(co_await list_offsets(cluster, leader, std::move(queries), stable));
  PartitionEnds ends;
  for (const auto& [id, end] : listed) {
    if (end) {
      ends[id] = end->offset;
    } else {
      open->not_seen.push_back(end.error());
    }
  }
  co_return ends;
}

rt::Task<ClientResult<void>> add_open_at_leader(Cluster* cluster, base::BrokerId leader,
                                                PartitionEnds ends, OpenTransactions* open) {
  if (ends.empty()) co_return {};
  wire::DescribeProducersRequest request;
  for (const auto& [id, end] : ends) {
    wire::entry_of_topic(request.topics, id.topic).partition_indexes.push_back(id.partition);
  }
  const auto response = CO_TRY(
      co_await cluster->call_broker<wire::DescribeProducersResponse>(leader, std::move(request)));
  for (const auto& topic : response.topics) {
    for (const auto& said : topic.partitions) {
      const base::TopicPartition id{.topic = topic.name, .partition = said.partition_index};
      if (said.error_code != wire::ErrorCode::kNone) {
        open->not_seen.push_back(internal::refusal(id.to_string(), said.error_code));
      }
      for (const auto& producer : said.active_producers) {
        if (producer.current_txn_start_offset < base::Offset(0)) continue;
        open->found.push_back({.partition = id,
                               .leader = leader,
                               .first_offset = producer.current_txn_start_offset,
                               .high_watermark = ends[id],
                               .producer_id = producer.producer_id,
                               .producer_epoch = base::ProducerEpoch(
                                   static_cast<std::int16_t>(producer.producer_epoch)),
                               .coordinator_epoch = producer.coordinator_epoch,
                               .since = producer.last_timestamp});
      }
    }
  }
  co_return {};
}

// A list of producers may be long, so only partitions whose readers are held back are asked for it.
rt::Task<ClientResult<void>> add_holders_at_leader(Cluster* cluster, base::BrokerId leader,
                                                   const PartitionEnds* partitions,
                                                   OpenTransactions* open) {
  PartitionEnds ends = CO_TRY(co_await ends_at_leader(cluster, leader, partitions, false, open));
  const PartitionEnds stable = CO_TRY(co_await ends_at_leader(cluster, leader, &ends, true, open));
  std::erase_if(ends, [&](const auto& entry) {
    const auto found = stable.find(entry.first);
    return found == stable.end() || found->second >= entry.second;
  });
  co_return co_await add_open_at_leader(cluster, leader, std::move(ends), open);
}

auto place_of_open(const OpenTransaction& txn) {
  return std::tie(txn.partition, txn.first_offset, txn.producer_id);
}

// A transaction without an owner may just have ended. If it is still open, it hangs.
rt::Task<> drop_ended(Cluster* cluster, OpenTransactions* open) {
  std::map<base::BrokerId, PartitionEnds> suspects;
  for (const OpenTransaction& txn : open->found) {
    if (!txn.owner) suspects[txn.leader][txn.partition] = txn.high_watermark;
  }
  OpenTransactions still;
  for (const auto& [leader, ends] : suspects) {
    const auto asked = co_await add_open_at_leader(cluster, leader, ends, &still);
    if (!asked) still.not_seen.push_back(asked.error());
  }
  std::ranges::sort(still.found, {}, place_of_open);
  std::erase_if(open->found, [&](const OpenTransaction& txn) {
    return !txn.owner &&
           !std::ranges::binary_search(still.found, place_of_open(txn), {}, place_of_open);
  });
  open->not_seen.insert(open->not_seen.end(), still.not_seen.begin(), still.not_seen.end());
}

}  // namespace

rt::Task<ClientResult<std::vector<TxnDescription>>> TxnAdmin::list(TxnFilter filter) {
  for (Attempts attempts(*cluster_, cluster_->patience_deadline());;) {
    auto listed = co_await list_once(filter);
    if (cluster_->brokers().empty() || !co_await attempts.again(&listed)) co_return listed;
  }
}

rt::Task<ClientResult<std::vector<TxnDescription>>> TxnAdmin::list_once(TxnFilter filter) {
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  std::vector<TxnDescription> all;
  for (const BrokerInfo& broker : cluster_->brokers()) {
    wire::ListTransactionsRequest request;
    request.producer_id_filters = filter.producers;
    request.state_filters = filter.states;
    const auto listed = CO_TRY(co_await cluster_->call_broker<wire::ListTransactionsResponse>(
        broker.id, std::move(request)));
    if (listed.error_code != wire::ErrorCode::kNone) {
      // The response has no field for a message.
      const char* why = listed.error_code == wire::ErrorCode::kInvalidRequest
                            ? "they may be too many for one response; `moldau txn list --state "
                              "ongoing` lists the open ones"
                            : "";
      co_return std::unexpected(
          internal::refusal("the transactions of broker " + std::to_string(broker.id.value()),
                            listed.error_code, why));
    }
    for (std::size_t at = 0; at < listed.transaction_states.size();) {
      wire::DescribeTransactionsRequest some;
      const std::size_t end = std::min(at + kDescribedIdsMax, listed.transaction_states.size());
      for (; at < end; ++at) {
        some.transactional_ids.push_back(listed.transaction_states[at].transactional_id);
      }
      const auto described = CO_TRY(
          co_await cluster_->call_broker<wire::DescribeTransactionsResponse>(broker.id, some));
      for (const auto& said : described.transaction_states) {
        if (said.error_code == wire::ErrorCode::kTransactionalIdNotFound) continue;  // Expired.
        TxnDescription txn = CO_TRY(txn_description(said, broker.id));
        all.push_back(std::move(txn));
      }
    }
  }
  std::ranges::sort(all, {}, &TxnDescription::id);
  all.erase(std::ranges::unique(all, {}, &TxnDescription::id).begin(), all.end());
  co_return all;
}

rt::Task<ClientResult<TxnDescription>> TxnAdmin::describe(base::TransactionalId id) {
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  internal::CoordinatorLink link(*cluster_, id, cluster_->options().channel.request_timeout);
  Attempts attempts(*cluster_);
  wire::DescribeTransactionsRequest request;
  request.transactional_ids.push_back(std::move(id));
  ClientResult<TxnDescription> txn;
  do {
    link.forget();
    const auto response = co_await link.call<wire::DescribeTransactionsResponse>(request);
    if (!response) {
      txn = std::unexpected(response.error());
    } else if (response->transaction_states.size() != 1) {
      txn = fail(ClientErrorKind::kMalformed, "DescribeTransactions: not one id in the response");
    } else {
      txn = txn_description(response->transaction_states[0], link.broker());
    }
  } while (co_await attempts.again(&txn));
  co_await link.close();
  co_return txn;
}

rt::Task<ClientResult<OpenTransactions>> TxnAdmin::open_on(std::vector<TopicInfo> topics) {
  OpenTransactions open;
  std::map<base::BrokerId, PartitionEnds> by_leader;
  for (const TopicInfo& topic : topics) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      const base::TopicPartition id{
          .topic = topic.name, .partition = base::PartitionIndex(static_cast<std::int32_t>(i))};
      if (topic.partitions[i].leader == base::kNoBroker) {
        open.not_seen.push_back(
            internal::refusal(id.to_string(), wire::ErrorCode::kLeaderNotAvailable));
      } else {
        by_leader[topic.partitions[i].leader][id] = base::kNoOffset;
      }
    }
  }
  for (const auto& [leader, partitions] : by_leader) {
    const auto asked = co_await add_holders_at_leader(cluster_, leader, &partitions, &open);
    if (!asked) open.not_seen.push_back(asked.error());
  }
  if (open.found.empty()) co_return open;
  std::ranges::sort(open.found, {}, place_of_open);
  TxnFilter filter = TxnFilter::open();
  for (const OpenTransaction& txn : open.found) filter.producers.push_back(txn.producer_id);
  std::vector<TxnDescription> owners = CO_TRY(co_await list(std::move(filter)));
  std::ranges::sort(owners, {}, &TxnDescription::producer_id);
  for (OpenTransaction& txn : open.found) {
    const auto owner =
        std::ranges::lower_bound(owners, txn.producer_id, {}, &TxnDescription::producer_id);
    if (owner == owners.end() || owner->producer_id != txn.producer_id ||
        !std::ranges::binary_search(owner->partitions, txn.partition)) {
      continue;
    }
    txn.owner = owner->id;
    txn.timeout = owner->timeout;
    txn.since = owner->open_since.value_or(txn.since);
  }
  co_await drop_ended(cluster_, &open);
  co_return open;
}

rt::Task<ClientResult<void>> TxnAdmin::abort_hanging(OpenTransaction txn) {
  wire::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = txn.producer_id;
  marker.producer_epoch = txn.producer_epoch;
  marker.coordinator_epoch = std::max(txn.coordinator_epoch, 0);
  auto& topic = marker.topics.emplace_back();
  topic.name = txn.partition.topic;
  topic.partition_indexes.push_back(txn.partition.partition);
  const auto response = CO_TRY(co_await cluster_->call_broker<wire::WriteTxnMarkersResponse>(
      txn.leader, std::move(request)));
  if (response.markers.size() != 1 || response.markers[0].topics.size() != 1 ||
      response.markers[0].topics[0].partitions.size() != 1) {
    co_return fail(ClientErrorKind::kMalformed, "WriteTxnMarkers: not one partition in it");
  }
  const wire::ErrorCode code = response.markers[0].topics[0].partitions[0].error_code;
  if (code == wire::ErrorCode::kNone) co_return {};
  co_return std::unexpected(internal::refusal(txn.partition.to_string(), code));
}

}  // namespace moldau::client
